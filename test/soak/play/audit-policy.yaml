# Every write from which the judge rebuilds the cluster's state, and every write of the agent.
apiVersion: audit.k8s.io/v1
kind: Policy
omitManagedFields: true
omitStages: [RequestReceived]
rules:
  - level: RequestResponse
    verbs: &writes [create, update, patch, delete, deletecollection]
    userGroups: ["system:serviceaccounts"]
  - level: RequestResponse
    verbs: *writes
    resources:
      - group: ""
        resources:
          - configmaps
          - namespaces
          - persistentvolumeclaims
          - persistentvolumeclaims/status
          - pods
          - pods/status
          - secrets
          - serviceaccounts
          - services
      - group: apps
        resources: [deployments, deployments/status, deployments/scale]
      - group: batch
        resources: [jobs, jobs/status]
  - level: None
