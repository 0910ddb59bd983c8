# The audit log is the tests' independent judge of what was sent: bodies of writes, and the fact of each read.
apiVersion: audit.k8s.io/v1
kind: Policy
omitManagedFields: true
omitStages: [RequestReceived]
rules:
  # The cluster's own programs: their leases, events, reads and health checks say nothing about us.
  - level: None
    userGroups: ["lockstep-test:programs"]
    verbs: [get, list, watch]
  - level: None
    userGroups: ["lockstep-test:programs"]
    resources:
      - group: ""
        resources: [events]
      - group: events.k8s.io
        resources: [events]
      - group: coordination.k8s.io
        resources: [leases]
  - level: None
    users: ["system:apiserver"]
  - level: None
    nonResourceURLs: ["/livez*", "/readyz*", "/healthz*"]
  - level: Metadata
    userGroups: ["lockstep-test:programs"]
  - level: Metadata
    verbs: [get, list, watch]
  - level: Request
