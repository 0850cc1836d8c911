extension HostScript {
    /// What binds a saved plan to the script. A shipped script is part of the tool, so a repair of it must not make saved
    /// plans out of date: it is identified by the text with which it was first released. That text is never run.
    var identity: String { text == Self.kubeadm ? Self.firstKubeadm : text }

    private static let firstKubeadm = #"""
        #!/bin/bash
        # For etcd as a static pod of kubeadm. steps.sh calls these three functions.
        # shellcheck disable=SC2034 # steps.sh reads data, owner and peers
        manifest=/etc/kubernetes/manifests/etcd.yaml
        parked=/etc/kubernetes/etcd.yaml.stopped

        locate() {
            local file=$manifest inside mount volume
            [ -f "$file" ] || file=$parked
            [ -f "$file" ] || fail "this host has no $manifest; create it with kubeadm init phase etcd local"
            ! grep -qE -- '^\s*- --(force-new-cluster(=true)?$|wal-dir)' "$file" ||
                fail "$file sets --force-new-cluster or --wal-dir; remove the flag, or write your own script"
            inside=$(sed -nE 's/^\s*- --data-dir=//p' "$file")
            mount=$(awk '/mountPath:/ { path = $NF } /name: etcd-data$/ { print path; exit }' "$file")
            volume=$(awk '/^  volumes:/ { on = 1 } on && $1 == "path:" { path = $2 } on && /name: etcd-data$/ { print path }' "$file")
            [[ -n $mount && -n $volume && $inside/ == "$mount"/* ]] ||
                fail "--data-dir in $file is not in the volume etcd-data; write your own script"
            data=$volume${inside#"$mount"} peers=$(sed -nE 's/^\s*- --initial-advertise-peer-urls=//p' "$file")
            owner=$(awk '$1 == "runAsUser:" { user = $2 } $1 == "runAsGroup:" { group = $2 } END { print user + 0 ":" group + 0 }' "$file")
        }

        # The kubelet stops a static pod whose manifest is gone.
        stop_etcd() {
            local end=$((SECONDS + 120))
            if [ -f "$manifest" ]; then mv "$manifest" "$parked"; fi
            while grep -qsx etcd /proc/[0-9]*/comm; do
                ((SECONDS < end)) || fail "etcd still runs; check the kubelet, or stop the container with crictl"
                sleep 0.2
            done
        }

        # After crashes of etcd, a kubelet that is not restarted can wait for minutes before it starts the pod.
        start_etcd() {
            [ ! -f "$manifest" ] || return 0
            mv "$parked" "$manifest"
            systemctl restart kubelet
        }

        """#
}
