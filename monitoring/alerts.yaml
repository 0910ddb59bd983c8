# Prometheus alerting rules for Lockstep. See docs/guides/notifications.md.
# Every replica reports every stack, so rules about a stack's state read the replica that holds its Lease.
groups:
  - name: lockstep
    rules:
      - alert: LockstepDown
        expr: absent(lockstep_stack_lease_held)
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: No Lockstep agent reports metrics.
          description: Check that the agent runs and that Prometheus scrapes its probes port.

      - alert: LockstepNoLeader
        expr: max without (instance, pod) (lockstep_stack_lease_held) == 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: No agent holds the Lease of stack {{ $labels.stack }}.
          description: Nothing is applied or reverted. Check the agent's access to Leases in its namespace.

      - alert: LockstepPassStuck
        expr: lockstep_pass_age_seconds > 600
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: A pass of stack {{ $labels.stack }} does not end.
          description: Check the agent's log and /healthz, and the API server's latency.

      - alert: LockstepFetchFailing
        expr: max without (instance, pod) (lockstep_stack_fetch_failing and lockstep_stack_lease_held == 1) == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Stack {{ $labels.stack }} cannot fetch from Git.
          description: New commits are not applied. Run "lockstep status" to see the Git error.

      - alert: LockstepCommitRejected
        expr: max without (instance, pod) (lockstep_stack_commit_rejected and lockstep_stack_lease_held == 1) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The newest commit of stack {{ $labels.stack }} is invalid.
          description: Run "lockstep status" to see the file and line.

      - alert: LockstepOutOfSync
        expr: >-
          max without (instance, pod) (
            lockstep_stack_in_sync and lockstep_stack_lease_held == 1
            unless (lockstep_stack_suspended == 1 or lockstep_stack_on_hold == 1)
          ) == 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: Stack {{ $labels.stack }} has been out of sync for 30 minutes.
          description: Run "lockstep status" to see what it waits for.

      - alert: LockstepStalled
        expr: >-
          max without (instance, pod, phase) (
            lockstep_objects{phase="Stalled"} and ignoring (phase) lockstep_stack_lease_held == 1
          ) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Stack {{ $labels.stack }} has stalled objects.
          description: Their dependents are held. Run "lockstep status" to see the cause.

      - alert: LockstepFight
        expr: >-
          max without (instance, pod, path) (
            lockstep_contested_reverts and ignoring (object, path, manager) lockstep_stack_lease_held == 1
          ) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: Another field manager keeps changing {{ $labels.object }}.
          description: Run "lockstep status" to see the ownership.allow entry that would end the fight.

      - alert: LockstepRolledBack
        expr: max without (instance, pod) (lockstep_stack_rolled_back and lockstep_stack_lease_held == 1) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Stack {{ $labels.stack }} is rolled back.
          description: Git has a commit that the cluster does not run. Revert or fix it; see "lockstep history".

      - alert: LockstepHotfix
        expr: max without (instance, pod) (lockstep_stack_hotfixes and lockstep_stack_lease_held == 1) > 0
        for: 30m
        labels: { severity: info }
        annotations:
          summary: Stack {{ $labels.stack }} has a hot-fix that is not in Git.
          description: It is reverted when it expires. Run "lockstep status" to see its pull request.

      - alert: LockstepSuspended
        expr: max without (instance, pod) (lockstep_stack_suspended and lockstep_stack_lease_held == 1) == 1
        for: 1d
        labels: { severity: info }
        annotations:
          summary: Stack {{ $labels.stack }} has been suspended for a day.
          description: Run "lockstep resume" if it was forgotten.
