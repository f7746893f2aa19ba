apiVersion: v2
name: convoy
description: A release controller for many Kubernetes clusters
type: application
version: 0.6.0
appVersion: 0.6.0
keywords: [gitops, continuous-delivery, multi-cluster]
