#!/bin/bash
# Usage: supervise.sh FOLDER PACKAGES PORT
# Runs init.sh in new namespaces and cgroups until stdin closes, which also happens if the caller is killed. Then it
# removes them, and the folder.
set -euo pipefail
folder=$1
cgroups=()

# The end of process 1 ends every process of the namespace, and with them its mounts, links and firewall rules.
clean_up() {
  set +e
  trap '' INT TERM HUP PIPE
  [ -z "${launcher-}" ] || { kill -KILL "$launcher" && wait "$launcher"; } 2>/dev/null
  for cgroup in "${cgroups[@]}"; do
    # A cgroup is busy until its last process has gone.
    for _ in {1..300}; do find "$cgroup" -depth -type d -exec rmdir {} + 2>/dev/null && break; sleep 0.2; done
    [ ! -d "$cgroup" ] || { echo "cannot remove $cgroup" >&2; status=1; }
  done
  rm -rf --one-file-system "$folder" || status=1
  exit "${status-0}"
}
trap clean_up EXIT

for controller in $CONTROLLERS; do
  parent=/sys/fs/cgroup/$controller$(sed -nE "s/^[0-9]+:(name=)?$controller://p" /proc/self/cgroup)
  cgroup=$parent/${folder##*/}
  mkdir "$cgroup"
  cgroups+=("$cgroup")
  case $controller in
  cpuset) for name in cpus mems; do cat "$parent/cpuset.$name" >"$cgroup/cpuset.$name"; done ;;
  # By default, the whole node would weigh as much as one process.
  cpu) echo 7168 >"$cgroup/cpu.shares" ;;
  memory) echo 8G >"$cgroup/memory.limit_in_bytes" ;;
  esac
done

(
  for cgroup in "${cgroups[@]}"; do echo $BASHPID >"$cgroup/cgroup.procs"; done
  exec unshare --cgroup --net --mount --pid --uts --ipc --fork --kill-child --mount-proc bash "${0%/*}/init.sh" "$@"
) >"$folder/init.log" 2>&1 </dev/null &
launcher=$!

# These programs run on the host. The launcher is in the node's network and mount namespaces.
cat >"$folder/enter" <<END
#!/bin/sh
exec nsenter --target $launcher --net "\$@"
END
cat >"$folder/load-image" <<END
#!/bin/sh
exec nsenter --target $launcher --mount /usr/bin/ctr --namespace k8s.io images import - <"\$1"
END
chmod +x "$folder/enter" "$folder/load-image"

# A status above 128 means that the read timed out.
while kill -0 "$launcher" 2>/dev/null; do read -rt 1 || (($? > 128)) || exit 0; done
tail -n 15 "$folder"/*.log >&2
status=1
