apiVersion: v2
name: lockstep
description: GitOps sync agent that applies manifests in dependency order
type: application
version: 0.2.0
appVersion: 0.2.0
