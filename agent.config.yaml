# yaml-language-server: $schema=docs/reference/configuration.schema.json
# Used by `npm start`. For a real cluster, change `cluster.connect` and `source.url`.
# `lockstep explain <key>` says what a key means.
cluster:
  name: demo # used in the report's branch and folder names
  # A simulated cluster inside this process. Its state and kubeconfig are in workDir.
  connect: embedded # or kubeconfig, or in-cluster
agent:
  namespace: lockstep-system # created if missing
  workDir: .lockstep
  page: 127.0.0.1:8080
  probes: 127.0.0.1:8081
stacks:
  - name: example
    source:
      url: .lockstep/repository # created from manifests-example on the first start
      branch: main
    namespace: default # for objects that specify none
    # Pods restart when a commit changes a Secret or ConfigMap that they read at their start.
    # secrets: { watch: commits, window: 5s, rollAtOnce: 3 } # or watch: labelled, all or off
