import { X509Certificate } from "node:crypto";
import { expect, test } from "vitest";
import { textAt } from "../../../../src/core/model/object/json.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import { openTestStack } from "../../../support/stack/test-stack.ts";
import { SYSTEM_CLOCK } from "../../../support/time/system-ports.ts";

const DAY_MS = 86_400_000;

/** As most charts with a webhook do, it drops the key of its CA. */
const TEMPLATE = `{{- $ca := genCA "ca" 30 }}
{{- $leaf := genSignedCert "web" nil (list "web") 30 $ca }}
apiVersion: v1
kind: Secret
metadata: { name: tls }
data: { tls.crt: {{ b64enc $leaf.Cert }}, tls.key: {{ b64enc $leaf.Key }} }
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: { name: {{ .Release.Namespace }} }
webhooks:
  - name: web.example.org
    admissionReviewVersions: [v1]
    sideEffects: None
    clientConfig: { url: "https://web.invalid", caBundle: {{ b64enc $ca.Cert }} }
`;

describeReal("a webhook's certificate", () => {
  test("is renewed without a commit, and the API server trusts it before and after", async () => {
    let offsetMs = 0;
    const timers = new Map<() => void, number>();
    const clock = {
      ...SYSTEM_CLOCK,
      now: () => Date.now() + offsetMs,
      after(delayMs: number, callback: () => void) {
        if (delayMs < DAY_MS) return SYSTEM_CLOCK.after(delayMs, callback);
        timers.set(callback, delayMs);
        return () => void timers.delete(callback);
      },
    };
    const stack = await openTestStack({ clock });
    const { namespace } = stack;
    async function readLeaf(): Promise<X509Certificate> {
      const secret = await admin().get({
        apiVersion: "v1",
        kind: "Secret",
        namespace,
        name: "tls",
      });
      return new X509Certificate(atob(textAt(secret, "data", "tls.crt") ?? ""));
    }
    await stack.commit({
      "Chart.yaml": "apiVersion: v2\nname: shop\nversion: 1.0.0\n",
      "templates/webhook.yaml": TEMPLATE,
    });
    expect(await stack.sync()).toMatchObject({ inSync: true });
    const before = await readLeaf();

    stack.start();
    await eventually("a pass is scheduled", async () => timers.size > 0);
    expect([...timers.values()].map((ms) => Math.round(ms / DAY_MS))).toEqual([20]);
    await stack.stop();
    offsetMs = 20.1 * DAY_MS;
    const restarted = await openTestStack({ reuseFrom: stack, clock });
    expect(await restarted.sync()).toMatchObject({ inSync: true, drift: [] });

    const after = await readLeaf();
    expect(Date.parse(after.validTo)).toBeGreaterThan(Date.now() + 49 * DAY_MS);
    const webhooks = await admin().get({
      apiVersion: "admissionregistration.k8s.io/v1",
      kind: "ValidatingWebhookConfiguration",
      name: namespace,
    });
    const cas = atob(textAt(webhooks, "webhooks", 0, "clientConfig", "caBundle") ?? "")
      .split(/(?=-----BEGIN)/)
      .map((pem) => new X509Certificate(pem).publicKey);
    expect(cas.map((key) => after.verify(key))).toEqual([true, false]);
    expect(cas.map((key) => before.verify(key))).toEqual([false, true]);
    const again = await openTestStack({ reuseFrom: stack, clock });
    expect(await again.preview()).toMatchObject({ inSync: true });
  });
});
