apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication:
  x509: { clientCAFile: ca.crt }
clusterDNS: [10.244.0.1]
clusterDomain: cluster.local
volumePluginDir: /run/flex
# Changed Secrets reach pods sooner.
syncFrequency: 20s
featureGates: { KubeletCrashLoopBackOffMax: true }
crashLoopBackOff: { maxContainerRestartPeriod: 30s }
# Memory, disk and swap belong to the machine, and a removed image cannot be pulled again.
failSwapOn: false
oomScoreAdj: 0
evictionHard: { memory.available: 0% }
imageGCHighThresholdPercent: 100
