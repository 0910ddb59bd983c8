apiVersion: v2
name: lockstep
description: GitOps sync agent that applies manifests in dependency order
type: application
# With "-0", the range includes vendor versions such as v1.30.4-eks-a737599.
kubeVersion: ">=1.22.0-0"
version: 0.7.0
appVersion: 0.7.0
