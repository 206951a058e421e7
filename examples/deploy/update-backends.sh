#!/bin/bash
# Writes the healthy members with the tag role=api into the folder $1, for three servers.
# Keep the lines for those that you use:
#   nginx       upstream api { include FOLDER/nginx.conf; }
#   HAProxy     default_backend api in a frontend, and a second -f FOLDER/haproxy.cfg
#   Prometheus  file_sd_configs: [{files: [FOLDER/prometheus.yaml]}]
set -euo pipefail
cd "$1"
# Exit code 1 means that no member matches.
addresses=$(seafoam members --status alive,suspected --tag role=api --only address) || [ $? = 1 ]
[ -n "$addresses" ] || exit 0 # keep the last list: nginx refuses an empty one
hosts=$(echo "$addresses" | sed 's/:[0-9]*$//' | sort -u)
write() {
  cat >new
  mv new "$1"
}

echo "$hosts" | awk '{ print "server " $0 ":8080;" }' | write nginx.conf
echo "$hosts" | awk 'NR == 1 { print "backend api" } { print "  server api" NR, $0 ":8080" }' | write haproxy.cfg
echo "$hosts" | awk '{ print "- targets: [\"" $0 ":8080\"]" }' | write prometheus.yaml
systemctl reload nginx haproxy
