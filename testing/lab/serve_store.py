"""Runs a store for a test in another language: `serve_store.py postgres` or `kubernetes`.

Prints a value for `arbiter`, or `skip: ` and a reason. The server runs until standard input closes.
"""

import sys

from stores import POSTGRES, Kubernetes, Postgres, find, servers


def main(kind: str) -> None:
    """Start the server, and wait."""
    if kind == "postgres" and POSTGRES is None:
        print("skip: PostgreSQL is not installed")
    elif kind == "kubernetes" and not find("kube-apiserver"):
        print("skip: run tools/setup_kubernetes.sh")
    else:
        with servers() as made:
            store = Postgres(made).create() if kind == "postgres" else Kubernetes(made).create()
            print(store.url(), flush=True)
            sys.stdin.read()


if __name__ == "__main__":
    main(sys.argv[1])
