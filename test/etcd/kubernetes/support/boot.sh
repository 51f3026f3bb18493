#!/bin/sh
# The first process of a machine. It has its own network, mounts, host name and process ids, so all of the machine ends with it.
# usage: boot.sh NAME ADDRESS DIRECTORY IMAGES KUBECONFIG
set -eu
name=$1 address=$2 directory=$3 images=$4 kubeconfig=$5

echo "$name" >/proc/sys/kernel/hostname
mount -t tmpfs tmpfs /run
mount --bind "$directory/lib" /var/lib
mount --bind "$directory/log" /var/log
mount --make-rshared /

# The kubelet sets these for the whole kernel. It gets plain files instead.
for setting in vm/overcommit_memory vm/panic_on_oom kernel/panic kernel/panic_on_oops kernel/keys/root_maxkeys kernel/keys/root_maxbytes; do
  echo 0 >"/run/${setting##*/}"
  mount --bind "/run/${setting##*/}" "/proc/sys/$setting"
done

containerd --config "$directory/containerd.toml" --log-level warn &
for image in "$images"/*.tar; do
  ctr --connect-timeout 60s --namespace k8s.io images import "$image"
done
kube-proxy --kubeconfig="$kubeconfig" --conntrack-max-per-core=0 --oom-score-adj=0 &
kubelet --kubeconfig="$kubeconfig" --config="$directory/kubelet.json" --node-ip="$address" --node-labels="topology.kubernetes.io/zone=$name" &
wait
