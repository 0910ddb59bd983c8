{{- /* A copy of src/core/config/install/user-policy.ts, which gives the reasons. */}}
{{- if eq (toString .Values.recordUsers) "true" }}
{{- $apiVersion := "" }}
{{- range list "admissionregistration.k8s.io/v1beta1" "admissionregistration.k8s.io/v1" }}
{{- if $.Capabilities.APIVersions.Has (print . "/MutatingAdmissionPolicy") }}{{ $apiVersion = . }}{{ end }}
{{- end }}
{{- if not $apiVersion }}
{{- fail "recordUsers needs MutatingAdmissionPolicy, which the cluster does not serve. With helm template, add --api-versions admissionregistration.k8s.io/v1/MutatingAdmissionPolicy" }}
{{- end }}
{{- $name := printf "%s-users.%s" .Values.name .Release.Namespace }}
{{- $manager := dig "agent" "name" "lockstep" (fromYaml .Values.config) }}
{{- $isPerson := printf "!request.userInfo.username.startsWith('system:') && request.options.?fieldManager.orValue('') != %s" (quote $manager) }}
{{- $hasMark := "object.metadata.?annotations['lockstep.dev/last-edit'].hasValue()" }}
apiVersion: {{ $apiVersion }}
kind: MutatingAdmissionPolicy
metadata:
  name: {{ $name | quote }}
  {{- include "lockstep.labels" . | nindent 2 }}
spec:
  failurePolicy: Ignore
  reinvocationPolicy: Never
  matchConstraints:
    objectSelector:
      matchExpressions:
        - key: lockstep.dev/stack
          operator: Exists
    resourceRules:
      - apiGroups:
          - ""
          - apps
          - autoscaling
          - batch
          - networking.k8s.io
          - policy
          - rbac.authorization.k8s.io
          - scheduling.k8s.io
          - storage.k8s.io
        apiVersions: ["*"]
        operations: [UPDATE]
        resources: ["*"]
  matchConditions:
    - name: by-person-or-marked
      expression: {{ printf "%s || %s" $isPerson $hasMark | quote }}
  variables:
    - name: isPerson
      expression: {{ $isPerson | quote }}
    - name: before
      expression: oldObject.metadata.?managedFields.orValue([]).filter(e, !has(e.subresource))
    - name: after
      expression: object.metadata.?managedFields.orValue([]).filter(e, !has(e.subresource))
    - name: mark
      expression: >-
        '{"user":%s,"before":%s,"after":%s}'.format([dyn(strings.quote(request.userInfo.username)),
        dyn(variables.before), dyn(variables.after)])
    - name: markBytes
      expression: size(bytes(variables.mark))
    - name: otherBytes
      expression: object.metadata.?annotations.orValue({}).map(k, size(k) + size(bytes(object.metadata.annotations[k]))).sum()
  mutations:
    - patchType: JSONPatch
      jsonPatch:
        expression: >-
          {{ $hasMark }} ? [JSONPatch{op: 'remove', path: '/metadata/annotations/lockstep.dev~1last-edit'}] : []
    - patchType: JSONPatch
      jsonPatch:
        expression: >-
          !variables.isPerson || variables.before == variables.after ||
          variables.markBytes > 65536 || variables.markBytes + variables.otherBytes > 250000 ? [] :
          has(object.metadata.annotations) ?
          [JSONPatch{op: 'add', path: '/metadata/annotations/lockstep.dev~1last-edit', value: variables.mark}] :
          [JSONPatch{op: 'add', path: '/metadata/annotations', value: {'lockstep.dev/last-edit': variables.mark}}]
---
apiVersion: {{ $apiVersion }}
kind: MutatingAdmissionPolicyBinding
metadata:
  name: {{ $name | quote }}
  {{- include "lockstep.labels" . | nindent 2 }}
spec:
  policyName: {{ $name | quote }}
{{- end }}
