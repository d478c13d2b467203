apiVersion: kubeadm.k8s.io/v1beta3
kind: InitConfiguration
nodeRegistration: {criSocket: "unix:///run/containerd/containerd.sock", kubeletExtraArgs: {node-ip: 10.77.0.11}}
localAPIEndpoint: {advertiseAddress: 10.77.0.11, bindPort: 6443}
---
apiVersion: kubeadm.k8s.io/v1beta3
kind: ClusterConfiguration
kubernetesVersion: v@VERSION@
controlPlaneEndpoint: kube-api.lab:6443
etcd: {local: {imageTag: 3.5.24-0}}
networking: {serviceSubnet: 10.96.0.0/12, podSubnet: 10.244.0.0/16}
---
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
cgroupDriver: systemd
---
# The size of the kernel's connection table can't be set inside a network namespace, and the lab's nodes run in one.
apiVersion: kubeproxy.config.k8s.io/v1alpha1
kind: KubeProxyConfiguration
conntrack: {maxPerCore: 0, min: 0}
