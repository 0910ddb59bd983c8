import { expect, test } from "vitest";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { openSyncedStack, runFakeCommand } from "../../../support/cli/fake-command.ts";
import { checkSchema } from "../../../support/documents/check-schema.ts";

/** A Secret, a workload that uses it in two places, one that opts out, and a CronJob. */
const MANIFESTS = `apiVersion: v1
kind: Secret
metadata: { name: login, namespace: shop, labels: { lockstep.dev/watched-by: lockstep } }
data: { user: ${btoa("hunter1")} }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: user, namespace: shop }
spec:
  selector: { matchLabels: { app: user } }
  template:
    metadata: { labels: { app: user } }
    spec:
      containers:
        - name: main
          image: user:1.0.0
          env: [{ name: USER, valueFrom: { secretKeyRef: { name: login, key: user } } }]
      volumes: [{ name: login, secret: { secretName: login } }]
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: opted-out, namespace: shop, annotations: { lockstep.dev/restart: "off" } }
spec:
  selector: { matchLabels: { app: opted-out } }
  template:
    metadata: { labels: { app: opted-out } }
    spec: { containers: [{ name: main, image: "opted-out:1.0.0", envFrom: [{ secretRef: { name: login } }] }] }
---
apiVersion: batch/v1
kind: CronJob
metadata: { name: nightly, namespace: shop }
spec:
  schedule: "0 0 1 1 *"
  jobTemplate:
    spec:
      template:
        spec:
          restartPolicy: Never
          containers: [{ name: main, image: "nightly:1.0.0", envFrom: [{ secretRef: { name: login } }] }]
`;

const LISTING = `shop: 3 workloads use Secret/shop/login
  CronJob.batch/shop/nightly picks up changes on its next run: its next run reads the current content
      envFrom of container main
  Deployment.apps/shop/opted-out does not restart: lockstep.dev/restart is off
      envFrom of container main
  Deployment.apps/shop/user restarts when it changes: it has the label lockstep.dev/watched-by: lockstep
      env USER of container main
      volume login
`;

const FILES = { "all.yaml": MANIFESTS, "sky.yaml": configMapText("sky", "blue") };

test("lists the workloads that use a Secret, where, and the effect of a change, in text and JSON", async () => {
  const fake = await openSyncedStack(FILES);
  const text = await runFakeCommand(fake, "consumers Secret/shop/login");
  const json = await runFakeCommand(fake, "consumers Secret/shop/login --output json");
  expect([text.code, text.stdout]).toEqual([0, LISTING]);
  const consumers = [
    { id: "CronJob.batch/shop/nightly", effect: "next-run" },
    { id: "Deployment.apps/shop/opted-out", effect: "none" },
    { id: "Deployment.apps/shop/user", effect: "restart" },
  ];
  expect(checkSchema("consumers", json.stdout)).toMatchObject({
    // `source` is whether the Secret exists.
    stacks: [{ id: "Secret/shop/login", source: "present", consumers }],
  });
  for (const value of ["hunter1", btoa("hunter1")]) {
    expect(JSON.stringify([text, json])).not.toContain(value);
  }
});

test.each([
  ["cm/shop/sky", "shop: nothing uses ConfigMap/shop/sky\n"],
  ["Secret/nope", "shop: nothing uses Secret/shop/nope, which is not in the cluster\n"],
])("%s has no consumers", async (id, stdout) => {
  const fake = await openSyncedStack(FILES);
  expect(await runFakeCommand(fake, `consumers ${id}`)).toMatchObject({ code: 0, stdout });
});

test("`plan` shows which workloads a changed Secret restarts", async () => {
  const fake = await openSyncedStack(FILES);
  fake.source.commit({ ...FILES, "all.yaml": MANIFESTS.replace(btoa("hunter1"), btoa("hunter2")) });
  const { code, stdout } = await runFakeCommand(fake, "plan");
  expect(code).toBe(1);
  expect(stdout).toContain("1. change Secret/shop/login\n");
  expect(stdout).toMatch(
    /2\. restart Deployment\/shop\/user .*\n {7}Restart due.*: its pods restart after this change is applied: Secret\/shop\/login changed\n/,
  );
  expect(stdout).toContain("1 to change, 1 to restart");
  const json = await runFakeCommand(fake, "plan --output json");
  const { objects } = JSON.parse(json.stdout).stacks[0];
  expect(objects.filter(({ action }) => action !== "keep")).toMatchObject([
    { id: "Secret/shop/login", action: "apply" },
    { id: "Deployment.apps/shop/user", action: "restart" },
  ]);
});
