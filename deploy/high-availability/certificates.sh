#!/bin/sh
# Writes the files of two Secrets to FOLDER/etcd and FOLDER/client. Another run renews them with the same CA.
set -eu
umask 077
mkdir -p "${1:?usage: $0 FOLDER}/etcd" "$1/client"
cd "$1"

create() { # file, days, options
  file=$1 days=$2
  shift 2
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days "$days" \
    -subj "/CN=convoy-${file##*/}" -keyout "$file.key" -out "$file.crt" "$@"
}

issue() { # file, extension
  create "$1" 730 -CA ca.crt -CAkey ca.key -addext basicConstraints=critical,CA:FALSE -addext "$2"
}

[ -f ca.key ] || create ca 3650
issue etcd/server subjectAltName=DNS:etcd,DNS:etcd-0,DNS:etcd-1,DNS:etcd-2
issue client/tls extendedKeyUsage=clientAuth
cp ca.crt etcd
cp ca.crt client
