import { createPrivateKey, X509Certificate } from "node:crypto";
import { compareSync } from "bcryptjs";
import { expect, test } from "vitest";
import { objectAt, textAt } from "../../../../src/core/model/object/json.ts";
import { auditMark, auditSince, summarizeEntry } from "../../../support/cluster/audit-log.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";

const CHART_FILE = "apiVersion: v2\nname: shop\nversion: 1.0.0\n";

const SECRETS = `{{- $ca := genCA "shop-ca" 365 }}
{{- $cert := genSignedCert .Values.host (list "10.0.0.1") (list .Values.host) 365 $ca }}
{{- $passwords := list }}
{{- range .Values.users }}{{ $passwords = append $passwords (randAlphaNum 10) }}{{ end }}
apiVersion: v1
kind: Secret
metadata: { name: ca }
data: { cert: {{ b64enc $ca.Cert }}, key: {{ b64enc $ca.Key }} }
---
apiVersion: v1
kind: Secret
metadata: { name: web }
data: { cert: {{ b64enc $cert.Cert }}, key: {{ b64enc $cert.Key }} }
---
apiVersion: v1
kind: Secret
metadata: { name: hash }
stringData: { auth: {{ htpasswd "robot" .Values.robot | quote }} }
---
apiVersion: v1
kind: Secret
metadata: { name: users }
stringData: { users: {{ join "," .Values.users | quote }}, passwords: {{ join "," $passwords | quote }} }
`;

const WORKLOAD = `apiVersion: v1
kind: ConfigMap
metadata: { name: settings }
data: { level: {{ .Values.level }} }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: web }
spec:
  selector: { matchLabels: { app: web } }
  template:
    metadata:
      labels: { app: web }
      annotations: { rollme: {{ randAlphaNum 8 | quote }} }
    spec:
      containers:
        - { name: web, image: "web:1.0.0", envFrom: [{ configMapRef: { name: settings } }] }
`;

async function readSecretValue(
  { namespace }: TestStack,
  name: string,
  key: string,
): Promise<string> {
  const secret = await admin().get({ apiVersion: "v1", kind: "Secret", namespace, name });
  return atob(textAt(secret, "data", key) ?? "");
}

/** Syncs a commit with a newly started agent, and returns its writes in the stack's namespace. */
async function syncAfterRestart(stack: TestStack, values: string): Promise<readonly string[]> {
  await stack.commit({ "values.yaml": values });
  const mark = await auditMark();
  const restarted = await openTestStack({ reuseFrom: stack, config: ["secrets: { window: 0s }"] });
  // `refusals` is the status field that lists failed requests.
  expect(await restarted.sync()).toMatchObject({ inSync: true, drift: [], refusals: [] });
  const { user, namespace } = stack;
  const writes = await auditSince(mark, { user: user.name, namespace, isWrite: true });
  return writes.map(summarizeEntry);
}

describeReal("generated values that depend on a chart's values", () => {
  test("a certificate, a password hash and a password list are updated without drift when their input values change, and then stay stable", async () => {
    const stack = await openTestStack();
    await stack.commit({
      "Chart.yaml": CHART_FILE,
      "values.yaml": "{ host: old.example.org, robot: old, users: [ann] }",
      "templates/secrets.yaml": SECRETS,
    });
    await stack.sync();
    const [ca, password] = [
      await readSecretValue(stack, "ca", "cert"),
      await readSecretValue(stack, "users", "passwords"),
    ];
    const values = "{ host: new.example.org, robot: new, users: [ann, bob] }";
    await stack.commit({ "values.yaml": values });
    expect(await stack.preview()).toMatchObject({ inSync: false, drift: [] });
    expect(await stack.sync()).toMatchObject({ inSync: true, drift: [] });
    const leaf = new X509Certificate(await readSecretValue(stack, "web", "cert"));
    expect(leaf.subjectAltName).toBe("DNS:new.example.org, IP Address:10.0.0.1");
    expect(await readSecretValue(stack, "ca", "cert")).toBe(ca);
    expect(leaf.checkIssued(new X509Certificate(ca))).toBe(true);
    expect(leaf.verify(new X509Certificate(ca).publicKey)).toBe(true);
    expect(leaf.checkPrivateKey(createPrivateKey(await readSecretValue(stack, "web", "key")))).toBe(
      true,
    );
    // `slice(6)` drops the prefix `robot:` from the htpasswd line.
    expect(compareSync("new", (await readSecretValue(stack, "hash", "auth")).slice(6))).toBe(true);
    expect(await readSecretValue(stack, "users", "passwords")).toMatch(
      new RegExp(`^${password},\\w{10}$`),
    );
    expect(await syncAfterRestart(stack, `${values} # unrelated`)).toEqual([]);
  });

  test("a random pod annotation restarts pods only when their ConfigMap changes, even on a workload that has none of Lockstep's restart annotations yet", async () => {
    // With `secrets.watch: off` the workload gets no restart annotations, as if an earlier
    // version of Lockstep had applied it.
    const stack = await openTestStack({ config: ['secrets: { watch: "off" }'] });
    const { namespace } = stack;
    await stack.commit({
      "Chart.yaml": CHART_FILE,
      "values.yaml": "level: info",
      "templates/web.yaml": WORKLOAD,
    });
    await stack.sync();
    const web = await admin().get({
      apiVersion: "apps/v1",
      kind: "Deployment",
      namespace,
      name: "web",
    });
    expect(Object.keys(objectAt(web, "metadata", "annotations") ?? {}).join()).not.toMatch(
      /seen|restart/,
    );
    expect(await syncAfterRestart(stack, "{ level: info, unused: 1 }")).toEqual([]);
    await syncAfterRestart(stack, "level: debug");
    expect(await syncAfterRestart(stack, "{ level: debug, unused: 2 }")).toEqual([]);
    const replicaSets = await admin().list({
      apiVersion: "apps/v1",
      kind: "ReplicaSet",
      namespace,
    });
    expect(replicaSets).toHaveLength(2);
  });
});
