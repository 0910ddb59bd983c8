# The audit log tells tests what was really sent. It has the body of each write, and the metadata of each read.
apiVersion: audit.k8s.io/v1
kind: Policy
omitManagedFields: true
omitStages: [RequestReceived]
rules:
  # Omits the Leases, Events, reads and health checks of the control plane's own programs, which no test needs.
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
