"""Certificates for the client ports."""

import subprocess

from Diagnosis.world import Cluster
from launcher import client_tls


def require_certificates(cluster: Cluster, issuer: str, trusted: str) -> list[str]:
    """Turns mTLS on before the members start, and returns the tool's flags for it.

    The cluster's directory gets the CAs old.pem and new.pem, and both.pem with the two. `issuer` and `trusted` name
    such files. The members and their clients share one certificate.
    """
    folder = cluster.folder

    def create(name: str, *options: str) -> None:
        line = "openssl req -x509 -days 900 -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256"
        files = f"-subj /CN={name} -keyout {name}.key -out {name}.pem"
        subprocess.run([*line.split(), *files.split(), *options], cwd=folder, check=True, capture_output=True)

    create("old")
    create("new")
    create(
        "member", "-CA", f"{issuer}.pem", "-CAkey", f"{issuer}.key", "-addext", "basicConstraints=CA:false",
        "-addext", "subjectAltName=IP:127.0.0.1", "-addext", "extendedKeyUsage=serverAuth,clientAuth")
    (folder / "both.pem").write_text((folder / "old.pem").read_text() + (folder / "new.pem").read_text())
    both, certificate, key = (str(folder / name) for name in ("both.pem", "member.pem", "member.key"))
    context = client_tls(both, certificate, key)
    for member in cluster.members:
        member.use_tls(context)
        member.flags |= {"cert-file": certificate, "key-file": key, "client-cert-auth": "true"}
        member.flags["trusted-ca-file"] = f"{folder}/{trusted}.pem"
    return ["--cacert", both, "--cert", certificate, "--key", key]
