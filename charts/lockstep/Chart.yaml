apiVersion: v2
name: lockstep
description: GitOps sync agent that applies manifests in dependency order
type: application
version: 0.1.0
appVersion: 0.1.0
