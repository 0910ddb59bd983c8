# A pod's image tags and annotations decide how it behaves:
#
#   tag broken-…   ImagePullBackOff, never starts
#   tag crash-…    CrashLoopBackOff
#   tag fail-…     a Job's pod ends as Failed
#   test.lockstep.dev/ready-after: 2s       the delay from scheduling to Ready (default 150 ms)
#   test.lockstep.dev/ready: never          runs, but never becomes Ready
#   test.lockstep.dev/completes-after: 2s   for a Job's pod, the delay from Ready to its end (default 200 ms)
#   test.lockstep.dev/stops-after: 5s       the delay from deletion to removal (default 50 ms)
#
# A native sidecar runs until its pod ends, and then exits with 143, as in test/fixtures/pods.
apiVersion: kwok.x-k8s.io/v1alpha1
kind: Stage
metadata:
  name: pod-ready
spec:
  resourceRef: { apiGroup: v1, kind: Pod }
  selector:
    matchExpressions:
      - { key: .metadata.deletionTimestamp, operator: DoesNotExist }
      - { key: .status.phase, operator: In, values: [Pending] }
      - {
          key: '.spec.containers[].image | select(test(":(broken|crash)-"))',
          operator: DoesNotExist,
        }
      - {
          key: '.metadata.annotations["test.lockstep.dev/ready"]',
          operator: NotIn,
          values: [never],
        }
  delay:
    durationMilliseconds: 150
    durationFrom:
      expressionFrom: '.metadata.annotations["test.lockstep.dev/ready-after"]'
  next:
    statusTemplate: |
      {{ $now := Now }}
      phase: Running
      startTime: {{ $now | Quote }}
      conditions:
      {{ range $type := list "Initialized" "ContainersReady" "Ready" }}
      - { type: {{ $type }}, status: "True", lastTransitionTime: {{ $now | Quote }} }
      {{ end }}
      {{ range .spec.readinessGates }}
      - { type: {{ .conditionType | Quote }}, status: "True", lastTransitionTime: {{ $now | Quote }} }
      {{ end }}
      containerStatuses:
      {{ range .spec.containers }}
      - name: {{ .name | Quote }}
        image: {{ .image | Quote }}
        ready: true
        started: true
        restartCount: 0
        state: { running: { startedAt: {{ $now | Quote }} } }
      {{ end }}
      {{ if .spec.initContainers }}
      initContainerStatuses:
      {{ range .spec.initContainers }}
      - name: {{ .name | Quote }}
        image: {{ .image | Quote }}
        restartCount: 0
        {{ if .restartPolicy }}
        ready: true
        started: true
        state: { running: { startedAt: {{ $now | Quote }} } }
        {{ else }}
        ready: true
        state: { terminated: { exitCode: 0, reason: Completed, startedAt: {{ $now | Quote }}, finishedAt: {{ $now | Quote }} } }
        {{ end }}
      {{ end }}
      {{ end }}
      podIP: {{ PodIPWith .spec.nodeName ( or .spec.hostNetwork false ) ( or .metadata.uid "" ) ( or .metadata.name "" ) ( or .metadata.namespace "" ) | Quote }}
---
apiVersion: kwok.x-k8s.io/v1alpha1
kind: Stage
metadata:
  name: pod-never-ready
spec:
  resourceRef: { apiGroup: v1, kind: Pod }
  selector:
    matchExpressions:
      - { key: .metadata.deletionTimestamp, operator: DoesNotExist }
      - { key: .status.phase, operator: In, values: [Pending] }
      - {
          key: '.spec.containers[].image | select(test(":(broken|crash)-"))',
          operator: DoesNotExist,
        }
      - { key: '.metadata.annotations["test.lockstep.dev/ready"]', operator: In, values: [never] }
  next:
    statusTemplate: |
      {{ $now := Now }}
      phase: Running
      startTime: {{ $now | Quote }}
      conditions:
      - { type: Initialized, status: "True", lastTransitionTime: {{ $now | Quote }} }
      {{ range $type := list "ContainersReady" "Ready" }}
      - { type: {{ $type }}, status: "False", reason: ContainersNotReady, lastTransitionTime: {{ $now | Quote }} }
      {{ end }}
      containerStatuses:
      {{ range .spec.containers }}
      - name: {{ .name | Quote }}
        image: {{ .image | Quote }}
        ready: false
        started: true
        restartCount: 0
        state: { running: { startedAt: {{ $now | Quote }} } }
      {{ end }}
      {{ if .spec.initContainers }}
      initContainerStatuses:
      {{ range .spec.initContainers }}
      - name: {{ .name | Quote }}
        image: {{ .image | Quote }}
        restartCount: 0
        {{ if .restartPolicy }}
        ready: true
        started: true
        state: { running: { startedAt: {{ $now | Quote }} } }
        {{ else }}
        ready: true
        state: { terminated: { exitCode: 0, reason: Completed, startedAt: {{ $now | Quote }}, finishedAt: {{ $now | Quote }} } }
        {{ end }}
      {{ end }}
      {{ end }}
---
apiVersion: kwok.x-k8s.io/v1alpha1
kind: Stage
metadata:
  name: pod-image-pull-fails
spec:
  resourceRef: { apiGroup: v1, kind: Pod }
  selector:
    matchExpressions:
      - { key: .metadata.deletionTimestamp, operator: DoesNotExist }
      - { key: .status.phase, operator: In, values: [Pending] }
      - { key: '.spec.containers[].image | select(test(":broken-"))', operator: Exists }
      - { key: ".status.containerStatuses.[].state.waiting.reason", operator: DoesNotExist }
  next:
    statusTemplate: |
      {{ $now := Now }}
      startTime: {{ $now | Quote }}
      conditions:
      - { type: Initialized, status: "True", lastTransitionTime: {{ $now | Quote }} }
      {{ range $type := list "ContainersReady" "Ready" }}
      - { type: {{ $type }}, status: "False", reason: ContainersNotReady, lastTransitionTime: {{ $now | Quote }} }
      {{ end }}
      containerStatuses:
      {{ range .spec.containers }}
      - name: {{ .name | Quote }}
        image: {{ .image | Quote }}
        ready: false
        started: false
        restartCount: 0
        state:
          waiting:
            reason: ImagePullBackOff
            message: {{ printf "Back-off pulling image \"%s\"" .image | Quote }}
      {{ end }}
      {{ if .spec.initContainers }}
      initContainerStatuses:
      {{ range .spec.initContainers }}
      - name: {{ .name | Quote }}
        image: {{ .image | Quote }}
        restartCount: 0
        {{ if .restartPolicy }}
        ready: true
        started: true
        state: { running: { startedAt: {{ $now | Quote }} } }
        {{ else }}
        ready: true
        state: { terminated: { exitCode: 0, reason: Completed, startedAt: {{ $now | Quote }}, finishedAt: {{ $now | Quote }} } }
        {{ end }}
      {{ end }}
      {{ end }}
---
apiVersion: kwok.x-k8s.io/v1alpha1
kind: Stage
metadata:
  name: pod-crash-loops
spec:
  resourceRef: { apiGroup: v1, kind: Pod }
  selector:
    matchExpressions:
      - { key: .metadata.deletionTimestamp, operator: DoesNotExist }
      - { key: .status.phase, operator: In, values: [Pending] }
      - { key: '.spec.containers[].image | select(test(":crash-"))', operator: Exists }
      - { key: '.spec.containers[].image | select(test(":broken-"))', operator: DoesNotExist }
  next:
    statusTemplate: |
      {{ $now := Now }}
      phase: Running
      startTime: {{ $now | Quote }}
      conditions:
      - { type: Initialized, status: "True", lastTransitionTime: {{ $now | Quote }} }
      {{ range $type := list "ContainersReady" "Ready" }}
      - { type: {{ $type }}, status: "False", reason: ContainersNotReady, lastTransitionTime: {{ $now | Quote }} }
      {{ end }}
      containerStatuses:
      {{ range .spec.containers }}
      - name: {{ .name | Quote }}
        image: {{ .image | Quote }}
        ready: false
        started: false
        restartCount: 3
        lastState: { terminated: { exitCode: 1, reason: Error, startedAt: {{ $now | Quote }}, finishedAt: {{ $now | Quote }} } }
        state:
          waiting:
            reason: CrashLoopBackOff
            message: {{ printf "back-off 40s restarting failed container=%s" .name | Quote }}
      {{ end }}
      {{ if .spec.initContainers }}
      initContainerStatuses:
      {{ range .spec.initContainers }}
      - name: {{ .name | Quote }}
        image: {{ .image | Quote }}
        restartCount: 0
        {{ if .restartPolicy }}
        ready: true
        started: true
        state: { running: { startedAt: {{ $now | Quote }} } }
        {{ else }}
        ready: true
        state: { terminated: { exitCode: 0, reason: Completed, startedAt: {{ $now | Quote }}, finishedAt: {{ $now | Quote }} } }
        {{ end }}
      {{ end }}
      {{ end }}
---
apiVersion: kwok.x-k8s.io/v1alpha1
kind: Stage
metadata:
  name: job-pod-ends
spec:
  resourceRef: { apiGroup: v1, kind: Pod }
  selector:
    matchExpressions:
      - { key: .metadata.deletionTimestamp, operator: DoesNotExist }
      - { key: .status.phase, operator: In, values: [Running] }
      - { key: ".metadata.ownerReferences.[].kind", operator: In, values: [Job] }
      - {
          key: '.status.conditions.[] | select(.type == "Ready") | .status',
          operator: In,
          values: ["True"],
        }
  delay:
    durationMilliseconds: 200
    durationFrom:
      expressionFrom: '.metadata.annotations["test.lockstep.dev/completes-after"]'
  next:
    statusTemplate: |
      {{ $now := Now }}
      {{ $fails := false }}
      {{ range .spec.containers }}{{ if contains ":fail-" .image }}{{ $fails = true }}{{ end }}{{ end }}
      phase: {{ if $fails }}Failed{{ else }}Succeeded{{ end }}
      conditions:
      {{ range $type := list "ContainersReady" "Ready" }}
      - { type: {{ $type }}, status: "False", reason: {{ if $fails }}PodFailed{{ else }}PodCompleted{{ end }}, lastTransitionTime: {{ $now | Quote }} }
      {{ end }}
      containerStatuses:
      {{ range .spec.containers }}
      - name: {{ .name | Quote }}
        image: {{ .image | Quote }}
        ready: false
        started: false
        restartCount: 0
        state:
          terminated:
            exitCode: {{ if $fails }}1{{ else }}0{{ end }}
            reason: {{ if $fails }}Error{{ else }}Completed{{ end }}
            startedAt: {{ $now | Quote }}
            finishedAt: {{ $now | Quote }}
      {{ end }}
      {{ if .spec.initContainers }}
      initContainerStatuses:
      {{ range .spec.initContainers }}
      - name: {{ .name | Quote }}
        image: {{ .image | Quote }}
        restartCount: 0
        {{ if .restartPolicy }}
        ready: false
        started: false
        state: { terminated: { exitCode: 143, reason: Error, startedAt: {{ $now | Quote }}, finishedAt: {{ $now | Quote }} } }
        {{ else }}
        ready: true
        state: { terminated: { exitCode: 0, reason: Completed, startedAt: {{ $now | Quote }}, finishedAt: {{ $now | Quote }} } }
        {{ end }}
      {{ end }}
      {{ end }}
---
apiVersion: kwok.x-k8s.io/v1alpha1
kind: Stage
metadata:
  name: pod-stops
spec:
  resourceRef: { apiGroup: v1, kind: Pod }
  selector:
    matchExpressions:
      - { key: .metadata.deletionTimestamp, operator: Exists }
      - { key: .metadata.finalizers, operator: DoesNotExist }
  delay:
    durationMilliseconds: 50
    durationFrom:
      expressionFrom: '.metadata.annotations["test.lockstep.dev/stops-after"]'
  next:
    delete: true
