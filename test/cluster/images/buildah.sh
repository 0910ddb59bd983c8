#!/bin/bash
# Usage: buildah.sh STORAGE CONTEXT TAG ARCHIVE
# Builds a Dockerfile without an image registry, and saves the image. Two stand-ins replace what would be pulled or
# compiled: the Debian archive $BASE and the Node.js installed in $NODE stand for the Node.js image, and the programs
# on the lines of $TOOLS for the stage "tools".
# The caller provides a mount namespace, so that an interrupted build leaves no mount.
set -euo pipefail
storage=$1 context=$2 tag=$3 archive=$4
# The Dockerfile of an earlier release names an earlier Node.js, and gets the same stand-in.
NODE_IMAGE=docker.io/library/$(grep -o -m 1 'node:[0-9]*-bookworm-slim' "$context/Dockerfile")

# buildah writes a cache there, whatever its storage.
mount -t tmpfs tmpfs /var/lib
mkdir -p "$storage"/{tmp,npm}
rm -rf "${storage:?}"/tmp/*
export TMPDIR=$storage/tmp BUILDAH_ISOLATION=chroot

buildah() { command buildah --root "$storage/images" --runroot /var/lib/run --storage-driver overlay "$@"; }

has_image() { buildah inspect --type image "$1" >/dev/null 2>&1; }

if ! has_image "$NODE_IMAGE"; then
  container=$(buildah from scratch)
  buildah add --quiet "$container" "$BASE" /
  for part in bin/node lib/node_modules/npm; do buildah copy --quiet "$container" "$NODE/$part" "/usr/local/$part"; done
  buildah config --env PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin "$container"
  buildah run "$container" sh -c 'chmod -R a+rX /usr/local && ln -s ../lib/node_modules/npm/bin/npm-cli.js /usr/local/bin/npm'
  buildah commit --quiet --rm "$container" "$NODE_IMAGE"
fi

# Each path has its program's version.
tools_image=localhost/tools:$(sha256sum <<<"$TOOLS" | cut -c1-16)
if ! has_image "$tools_image"; then
  container=$(buildah from scratch)
  while read -r program; do
    buildah copy --quiet --chmod 755 "$container" "$(realpath "$program")" "/tools/${program##*/}"
  done <<<"$TOOLS"
  buildah commit --quiet --rm "$container" "$tools_image"
fi
awk -v image="$tools_image" '/^FROM / { skip = / AS tools$/; if (skip) print "FROM " image " AS tools" } !skip' \
  "$context/Dockerfile" >"$TMPDIR/Dockerfile"

# npm finds its registry as it does on this machine. Its cache stays out of the layers.
printf 'registry=%s\nprefer-offline=true\n' "$(npm config get registry)" >"$TMPDIR/npmrc"
# The home folder inside the build container.
build_home=/root
volumes=(--volume "$TMPDIR/npmrc:$build_home/.npmrc:ro" --volume "$storage/npm:$build_home/.npm")
certificates=$(npm config get cafile)
if [ -f "$certificates" ]; then
  echo "cafile=$build_home/.npm-ca.crt" >>"$TMPDIR/npmrc"
  volumes+=(--volume "$certificates:$build_home/.npm-ca.crt:ro")
fi

buildah build --layers --pull-never --format docker --file "$TMPDIR/Dockerfile" "${volumes[@]}" --tag "$tag" "$context"
buildah push --quiet "$tag" "docker-archive:$archive:$tag"

# The newest untagged images hold the layers of the stage "build", which the next build uses again.
buildah rm --all
for image in $(buildah images --quiet --filter dangling=true | tail -n +7); do buildah rmi "$image"; done
