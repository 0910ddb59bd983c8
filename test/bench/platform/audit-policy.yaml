# Logs no bodies and nothing of the controllers, because that would take CPU time from the agent.
apiVersion: audit.k8s.io/v1
kind: Policy
omitStages: [RequestReceived]
rules:
  - level: Metadata
    userGroups: ["lockstep-test:users"]
  - level: None
