apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [weekly.yaml]
images:
  - name: etcd-playbook
    # The registry that has your image, and its tag.
    newName: registry.example/etcd-playbook
    newTag: VERSION
