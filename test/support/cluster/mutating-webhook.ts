import { mkdtemp, readFile, rm } from "node:fs/promises";
import type { IncomingMessage, ServerResponse } from "node:http";
import { createServer } from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { onTestFinished } from "vitest";
import {
  isJsonObject,
  type Json,
  type JsonObject,
  objectAt,
  valueAt,
} from "../../../src/core/model/object/json.ts";
import { configMapManifest } from "../manifests/kube-manifests.ts";
import { makeCertificate } from "../network/make-certificate.ts";
import { eventually } from "../runner/eventually.ts";
import { admin } from "./real-cluster.ts";

const API_VERSION = "admissionregistration.k8s.io/v1";
/** A dry-run create of the ConfigMap with this name shows whether the server calls the webhook yet. */
const PROBE_NAME = "webhook-probe";

export interface WebhookRule {
  readonly namespace: string;
  readonly apiGroup: string;
  /** The plural resource name. */
  readonly resource: string;
  /** Returns the JSON patch for each create and update. */
  readonly mutate: (object: JsonObject) => readonly Json[];
}

/** Installs a mutating admission webhook for one resource in one namespace, until the test ends. */
export async function installWebhook(rule: WebhookRule): Promise<void> {
  const folder = await mkdtemp(join(tmpdir(), "webhook-"));
  const { caFile, keyFile } = await makeCertificate(folder);
  const ca = await readFile(caFile);
  const server = createServer({ cert: ca, key: await readFile(keyFile) }, (request, response) => {
    respond(request, response, rule).catch(() => response.destroy());
  });
  await new Promise<void>((resolve) => {
    server.listen(0, "127.0.0.1", resolve);
  });
  const address = server.address();
  const port = typeof address === "object" && address !== null ? address.port : 0;
  const name = `webhook-${rule.namespace}`;
  const target = { apiVersion: API_VERSION, kind: "MutatingWebhookConfiguration", name };
  onTestFinished(async () => {
    await admin().delete(target);
    server.closeAllConnections();
    server.close();
    await rm(folder, { recursive: true });
  });
  await admin().create(configuration(rule, { name, port, ca }));
  await eventually("the webhook is in force", async () => isInEffect(rule.namespace));
}

async function respond(
  request: IncomingMessage,
  response: ServerResponse,
  rule: WebhookRule,
): Promise<void> {
  const review: unknown = await json(request);
  response.writeHead(200, { "content-type": "application/json" });
  response.end(JSON.stringify(buildReviewResponse(review, rule)));
}

function configuration(
  rule: WebhookRule,
  endpoint: { readonly name: string; readonly port: number; readonly ca: Buffer },
): JsonObject {
  // The second rule covers the ConfigMap `PROBE_NAME`.
  const rules = [
    [rule.apiGroup, rule.resource],
    ["", "configmaps"],
  ].map(([group = "", resource = ""]) => ({
    apiGroups: [group],
    apiVersions: ["*"],
    operations: ["CREATE", "UPDATE"],
    resources: [resource],
  }));
  return {
    apiVersion: API_VERSION,
    kind: "MutatingWebhookConfiguration",
    metadata: { name: endpoint.name },
    webhooks: [
      {
        name: "test.lockstep.dev",
        clientConfig: {
          url: `https://127.0.0.1:${endpoint.port}/`,
          caBundle: endpoint.ca.toString("base64"),
        },
        rules,
        namespaceSelector: { matchLabels: { "kubernetes.io/metadata.name": rule.namespace } },
        admissionReviewVersions: ["v1"],
        sideEffects: "None",
        failurePolicy: "Fail",
        timeoutSeconds: 5,
      },
    ],
  };
}

function buildReviewResponse(review: unknown, rule: WebhookRule): JsonObject {
  const request = isJsonObject(review) ? objectAt(review, "request") : undefined;
  const object = objectAt(request, "object") ?? {};
  const patch = choosePatch(rule, request, object);
  return {
    apiVersion: "admission.k8s.io/v1",
    kind: "AdmissionReview",
    response: {
      uid: valueAt(request, "uid") ?? "",
      allowed: true,
      patchType: "JSONPatch",
      patch: Buffer.from(JSON.stringify(patch)).toString("base64"),
    },
  };
}

function matchesRule(rule: WebhookRule, request: JsonObject | undefined): boolean {
  return valueAt(request, "resource", "resource") === rule.resource;
}

function choosePatch(
  rule: WebhookRule,
  request: JsonObject | undefined,
  object: JsonObject,
): readonly Json[] {
  const isProbe = valueAt(object, "metadata", "name") === PROBE_NAME;
  if (isProbe) return [{ op: "add", path: "/data", value: { seen: "yes" } }];
  return matchesRule(rule, request) ? rule.mutate(object) : [];
}

async function isInEffect(namespace: string): Promise<boolean> {
  const probe = await admin().create(configMapManifest(PROBE_NAME, {}, { namespace }), {
    isDryRun: true,
  });
  return valueAt(probe, "data", "seen") === "yes";
}
