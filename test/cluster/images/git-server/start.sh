#!/bin/sh
# $ADDRESS is the IP address of the server's Service.
set -eu
mkdir -p /repositories /run/sshd
cd /server
git config --global user.name developer
git config --global user.email developer@example.com
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 7 -subj /CN=git \
  -addext "subjectAltName=IP:$ADDRESS" -keyout tls.key -out ca.crt
ssh-keygen -q -t ed25519 -N '' -f host_key
ssh-keygen -q -t ed25519 -N '' -f identity
echo "$ADDRESS $(cat host_key.pub)" >known_hosts
/usr/sbin/sshd -D -e -f /dev/null -h /server/host_key -o AuthorizedKeysFile=/server/identity.pub \
  -o PasswordAuthentication=no -o AcceptEnv=GIT_PROTOCOL &
exec node --input-type=module <https.js
