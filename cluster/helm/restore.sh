#!/bin/sh
# Restores a backup to a new volume for the first node of a stopped release, in kubectl's current namespace.
# See docs/operate/kubernetes.md for the steps before and after.
set -eu

fail() {
  echo "$*" >&2
  exit 1
}

[ $# -ge 2 ] || fail "usage: restore.sh RELEASE /backups|- [--revision N | --time TIME] [--history ID] [--preserve-ttls]"
release=$1
shift
pod=pod/$release-restore

replicas=$(kubectl get "statefulset/$release" --output='jsonpath={.spec.replicas}')
[ "$replicas" = 0 ] || fail "Nothing was restored: release $release is not stopped. Upgrade it with --set stopped=true."

# Nodes that kept their data could run the original cluster next to the restored one.
claims=$(kubectl get pvc --ignore-not-found --output=name $(seq -f "data-$release-%g" 0 4))
[ -z "$claims" ] || fail "Nothing was restored: these volumes may contain data. Save what you need, then delete them:
$claims"

manifest=$(kubectl get "configmap/$release" --output='jsonpath={.data.restore}')
printf '%s\n' "$manifest" | kubectl create --filename=-
trap 'kubectl delete "$pod"; fail "Nothing was restored. Inspect pvc/data-$release-0, and delete it before you rerun the command."' EXIT
trap 'exit 1' HUP INT TERM

peers=$(kubectl get "configmap/$release" --output='jsonpath={.data.peers}')
kubectl wait --for=condition=Ready "$pod" --timeout=10m

# A new claim can bind to a pre-provisioned volume that has data. The script deletes the claim only if it was empty.
files=$(kubectl exec "$pod" -- node --print 'fs.readdirSync("/data").filter((name) => name !== "lost+found" && name[0] !== ".").join(" ")')
[ -z "$files" ] || fail "The new volume is not empty: $files"
trap 'kubectl delete "$pod" "pvc/data-$release-0"; fail "Nothing was restored. Fix the cause and rerun the command."' EXIT

kubectl exec --stdin "$pod" -- quorate snapshot restore "$@" --data /data --cluster "$release" --peers "${peers%%,*}"

trap - EXIT
kubectl delete "$pod"
echo "Restored $release-0. Upgrade the release with --set stopped=false, then run quorate member add for each other node."
