# This directory is both a Helm chart and a set of kustomizations. The templates read the manifests.
apiVersion: v2
name: keelson
description: Keelson's coordinators, node agents, CSI driver and Kubernetes layer
version: 0.6.0
appVersion: 0.6.0
