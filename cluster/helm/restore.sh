#!/bin/sh
# Restores a backup to the first node of a stopped release, in kubectl's current namespace. It deletes no data:
#
#   1  restore the backup into scratch space. --dry-run ends here, and also works while the release runs
#   2  copy the result to the volume of the first node, next to its data
#   3  on every volume, move the old data to /data/before-restore/TIME, which nodes ignore
#   4  move the restored data into place
#
# Step 4 is last, so the original and the restored cluster can never both start. The script is safe to rerun.
# See docs/operate/kubernetes.md for the steps before and after.
set -eu

USAGE='usage: restore.sh NAME /backups|- [--dry-run] [--revision N | --time TIME] [--history ID] [--preserve-ttls]
NAME is the name of the StatefulSet. With -, a snapshot file is read from standard input.'
GUIDE=docs/operate/kubernetes.md
STAGING=/data/before-restore/.staging

# Arguments: FROM TO. Creates TO, and durably moves the node's files there.
MOVE='const [from, to] = process.argv.slice(1);
  fs.mkdirSync(to, { recursive: true });
  for (const name of fs.readdirSync(from))
    if (!/^(\.|lost\+found$|before-restore$)/.test(name)) fs.renameSync(path.join(from, name), path.join(to, name));
  for (const directory of [to, path.dirname(to), from]) fs.fsyncSync(fs.openSync(directory));'
REMOVE='fs.rmSync(process.argv[1], { recursive: true, force: true })'

fail() {
  echo "$*" >&2
  exit 1
}

# config KEY: prints an entry of the release's ConfigMap.
config() {
  kubectl get "configmap/$name" --output="jsonpath={.data.$1}"
}

# run_in POD COMMAND...
run_in() {
  target=$1
  shift
  kubectl exec "$target" --container=restore -- "$@"
}

# await_pod POD HINT: keeps waiting for an unschedulable pod, because an autoscaler may add a worker for it.
await_pod() {
  if ! kubectl wait --for=condition=PodScheduled "pod/$1" --timeout=5s >/dev/null 2>&1; then
    reason=$(kubectl get "pod/$1" --output='jsonpath={.status.conditions[?(@.type=="PodScheduled")].message}')
    [ -z "$reason" ] || printf '%s\n' "The pod $1 cannot be scheduled: $reason" "$2" \
      'Waiting for up to five minutes. Press Ctrl-C to stop.' >&2
  fi
  kubectl wait --for=condition=Ready "pod/$1" --timeout=5m >/dev/null && return
  kubectl get events --field-selector="involvedObject.name=$1" >&2
  fail "The pod $1 did not start. $2"
}

require_stopped() {
  replicas=$(kubectl get "statefulset/$name" --output='jsonpath={.spec.replicas}')
  [ "$replicas" = 0 ] || fail "$name is not stopped. Upgrade the release with --set stopped=true."
  kubectl wait --for=delete --timeout=2m $(seq -f "pod/$name-%g" 0 4) >/dev/null ||
    fail "A node may still be running. If its worker is dead, see step 1 of $GUIDE#replace-a-dead-worker."
}

is_dry_run=false
for argument; do
  shift
  if [ "$argument" = --dry-run ]; then is_dry_run=true; else set -- "$@" "$argument"; fi
done
case ${2-} in
  -) source=stdin ;;
  /backups | /backups/*) source=backups ;;
  *) fail "$USAGE" ;;
esac
name=$1
shift
trial=$name-restore
all_pods="$trial $(seq -f "$trial-%g" 0 4 | xargs)"

# The pods of another run must not be deleted, so this list is empty until the first pod is created.
own_pods=
outcome='Nothing was restored, and no data was changed.'
# An interrupted run may have emptied some volumes. Starting the nodes would then look like the loss of those volumes.
incomplete='The restore is incomplete: keep the release stopped, and rerun the command.'
marker=$(kubectl get "statefulset/$name" --output='jsonpath={.metadata.annotations.incomplete-restore}')
[ -z "$marker" ] || outcome="$incomplete An earlier run has moved old data to $marker."
trap '[ -z "$own_pods" ] || kubectl delete pod --ignore-not-found --timeout=1m $own_pods >/dev/null || true; echo "$outcome"' EXIT
trap 'exit 1' HUP INT TERM

$is_dry_run || require_stopped
peers=$(config peers)
first_peer=${peers%%,*}
manifest=$(config "$source-trial-pod")
[ -n "$manifest" ] || fail "$name has no backup volume. Set backup.existingClaim, or restore a local file."
printf '%s\n' "$manifest" | kubectl create --filename=- >/dev/null ||
  fail "If an earlier run was killed, delete its pods: kubectl delete pod --ignore-not-found $all_pods"
own_pods=$all_pods
await_pod "$trial" "It needs a schedulable worker. For /backups, that worker must be able to mount the backup volume: if it is dead, restore a local file ($GUIDE#restore-options)."

report=$(kubectl exec --stdin "$trial" --container=restore -- \
  quorate snapshot restore "$@" --data /data --cluster "$name" --peers "$first_peer" 2>&1 >/dev/null) ||
  fail "$report
The trial restore failed. If it was killed, raise resources.limits.memory, or free memory or disk space on the worker."
# The command's closing advice does not apply to scratch space.
printf '%s\n' "$report" | sed '/^Start the node/d'
if $is_dry_run; then
  outcome="The trial restore succeeded. No data was changed.${marker:+ $incomplete}"
  exit 0
fi

# The first node is last: its volume may be new, and must then avoid the workers of the other volumes.
indexes=
manifest=$(config volume-pod)
for index in 4 3 2 1 0; do
  claim=$(kubectl get "pvc/data-$name-$index" --ignore-not-found --output=name)
  if [ -z "$claim" ]; then
    [ "$index" = 0 ] || continue
    config first-claim | kubectl create --filename=-
  fi
  printf '%s\n' "$manifest" | sed "s/@INDEX@/$index/g" | kubectl create --filename=- >/dev/null
  await_pod "$trial-$index" "Uncordon or restart the worker with its volume. If the volume is permanently lost, delete pvc/data-$name-$index and rerun the command."
  indexes="$indexes $index"
done

# One pod cannot mount volumes from several zones, so the state travels as a snapshot, which the receiver verifies.
# The trial restore has already subtracted the age of the backup from the TTLs.
run_in "$trial-0" node -e "$REMOVE" $STAGING
report=$({
  run_in "$trial" quorate snapshot save - --data /data |
    kubectl exec --stdin "$trial-0" --container=restore -- \
      quorate snapshot restore - --preserve-ttls --dir $STAGING --cluster "$name" --peers "$first_peer" >/dev/null
} 2>&1) || fail "$report
The copy to pvc/data-$name-0 failed. The volume needs space for both the old and the restored data."

# A GitOps controller may have started the nodes in the meantime.
require_stopped
old=/data/before-restore/$(date -u +%Y%m%dT%H%M%SZ)
kubectl annotate --overwrite "statefulset/$name" "incomplete-restore=${marker:-$old}" >/dev/null
outcome="$incomplete Each volume has its old data in /data or $old."
for index in $indexes; do
  run_in "$trial-$index" node -e "$MOVE" /data "$old"
done
run_in "$trial-0" node -e "$MOVE" "$STAGING/$name-0" /data
kubectl annotate "statefulset/$name" incomplete-restore- >/dev/null
outcome="Restored $name-0. Each volume keeps its old data in $old.
Upgrade the release with --set stopped=false, then run quorate member add for each other node."
