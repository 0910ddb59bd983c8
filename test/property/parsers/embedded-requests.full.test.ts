// Whole requests to the embedded cluster: each gives a result or a Status, never an internal error.
//
// `describeParser` fuzzes a parser with damaged copies of its valid `samples`.

import { IncomingMessage } from "node:http";
import { Socket } from "node:net";
import { parseRequestHead } from "../../../simulator/src/api/http/api-request.ts";
import { parsePath } from "../../../simulator/src/api/request-path.ts";
import { readWatchOptions } from "../../../simulator/src/api/watch/watch-options.ts";
import { StatusError } from "../../../simulator/src/base/status-error.ts";
import { resourceOf } from "../../../simulator/src/controllers/runtime/write-executor.ts";
import type { CallResult, ObjectCall } from "../../../simulator/src/requests/call/object-call.ts";
import {
  APPLY_PATCH,
  JSON_PATCH,
  MERGE_PATCH,
  STRATEGIC_PATCH,
} from "../../../simulator/src/requests/call/patch-types.ts";
import { handleCall } from "../../../simulator/src/requests/dispatch.ts";
import { invariant } from "../../../src/core/model/base/invariant.ts";
import type { JsonObject } from "../../../src/core/model/object/json.ts";
import { openControllerFixture } from "../../support/embedded/controller-fixture.ts";
import { describeParser, jsonSamples, KIB } from "./harness.ts";
import { ALIAS_BOMB, DEEP_LISTS } from "./inputs.ts";

type Sample = JsonObject & { readonly apiVersion: string; readonly kind: string };

const errors = [StatusError];
const length = 128 * KIB;
/** Node's limit for the URL and headers of a request. */
const HEAD_LENGTH = 16 * KIB;

const labels = { app: "a" };
const container = {
  name: "a",
  image: "a:1",
  ports: [{ containerPort: 80 }],
  env: [{ name: "A", value: "b" }],
  resources: { limits: { cpu: "500m", memory: "1Gi" } },
  readinessProbe: { httpGet: { path: "/", port: 80 } },
};
const DEPLOYMENT = {
  apiVersion: "apps/v1",
  kind: "Deployment",
  metadata: { name: "a" },
  spec: {
    replicas: 1,
    selector: { matchLabels: labels, matchExpressions: [{ key: "app", operator: "Exists" }] },
    strategy: { rollingUpdate: { maxSurge: "25%" } },
    template: { metadata: { labels }, spec: { containers: [container] } },
  },
};

/** The CRD of the kind Widget in this API group. */
function definitionOf(group: string): Sample {
  const spec = {
    type: "object",
    required: ["size"],
    properties: {
      size: { type: "integer", minimum: 1, default: 1 },
      host: { type: "string", format: "hostname", pattern: "^[a-z.]+$" },
      tags: { type: "array", items: { type: "string" }, "x-kubernetes-list-type": "set" },
    },
  };
  const version = {
    name: "v1",
    served: true,
    storage: true,
    schema: { openAPIV3Schema: { type: "object", properties: { spec } } },
    additionalPrinterColumns: [{ name: "Tag", type: "string", jsonPath: ".spec.tags[0]" }],
  };
  return {
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    metadata: { name: `widgets.${group}` },
    spec: {
      group,
      scope: "Namespaced",
      names: { kind: "Widget", plural: "widgets" },
      versions: [version],
    },
  };
}

// The controllers run until the CRD is served. They are then stopped, so nothing changes by itself.
const fixture = openControllerFixture();
fixture.create(definitionOf("a.example"));
fixture.timers.advance(1_000);
fixture.stop();
fixture.create({ ...DEPLOYMENT, metadata: { name: "a", namespace: "shop" } });
const { context } = fixture;

/** Sends a dry run, so that no input sees the effect of another, and computes its table cells. */
function send(sample: Sample, call: Partial<ObjectCall>): CallResult {
  const resource = resourceOf(context.servedResources, sample);
  invariant(resource !== undefined, "the sample's kind is served");
  const result = handleCall(
    {
      verb: "create",
      resource,
      namespace: resource.isNamespaced ? "shop" : "",
      name: "",
      subresource: "",
      query: new URLSearchParams("dryRun=All&fieldManager=b"),
      contentType: "application/json",
      body: "",
      userAgent: "b",
      ...call,
    },
    context,
  );
  for (const { cell } of resource.columns) cell(result.body, 0);
  return result;
}

const metadata = { name: "b", labels };
const backend = { service: { name: "a", port: { number: 80 } } };
const OBJECTS: readonly Sample[] = [
  { ...DEPLOYMENT, metadata },
  definitionOf("b.example"),
  {
    apiVersion: "a.example/v1",
    kind: "Widget",
    metadata,
    spec: { host: "a.example", tags: ["a"] },
  },
  { apiVersion: "v1", kind: "Secret", metadata, data: { a: "YQ==" }, stringData: { b: "c" } },
  {
    apiVersion: "v1",
    kind: "Service",
    metadata,
    spec: {
      type: "LoadBalancer",
      ports: [{ port: 80, targetPort: "web" }],
      externalIPs: ["192.0.2.1"],
      loadBalancerSourceRanges: ["192.0.2.0/24"],
    },
  },
  {
    apiVersion: "batch/v1",
    kind: "CronJob",
    metadata,
    spec: {
      schedule: "*/5 1-3 * jan mon",
      timeZone: "Europe/Paris",
      jobTemplate: {
        spec: { template: { spec: { restartPolicy: "Never", containers: [container] } } },
      },
    },
  },
  {
    apiVersion: "networking.k8s.io/v1",
    kind: "Ingress",
    metadata,
    spec: {
      rules: [
        { host: "*.a.example", http: { paths: [{ path: "/a", pathType: "Prefix", backend }] } },
      ],
    },
  },
];

const DEEP_OBJECTS = `${'{"a":'.repeat(20_000)}1${"}".repeat(20_000)}`;

for (const object of OBJECTS) {
  describeParser(`a new ${object.kind}`, {
    parse: (body) => send(object, { body }),
    errors,
    samples: jsonSamples(object),
    length,
    worstCases: [JSON.stringify(object).replace(/\}$/, `,"status":${DEEP_OBJECTS}}`)],
  });
}

const PATCHES = {
  [JSON_PATCH]: [
    { op: "test", path: "/spec/replicas", value: 1 },
    { op: "add", path: "/metadata/labels", value: { "a.example/b": "c" } },
    { op: "move", from: "/metadata/labels/a.example~1b", path: "/metadata/labels/b" },
    { op: "copy", from: "/metadata/labels", path: "/metadata/annotations" },
    { op: "remove", path: "/spec/template/spec/containers/0/env/0" },
  ],
  [MERGE_PATCH]: { metadata: { labels }, spec: { replicas: 2, strategy: null } },
  [STRATEGIC_PATCH]: {
    metadata: { "$deleteFromPrimitiveList/finalizers": ["a"] },
    spec: {
      strategy: { $retainKeys: ["type"], type: "Recreate" },
      template: {
        spec: {
          "$setElementOrder/containers": [{ name: "a" }],
          containers: [{ name: "a", env: [{ name: "A", $patch: "delete" }] }],
        },
      },
    },
  },
  [APPLY_PATCH]: DEPLOYMENT,
};

/** A JSON patch in which each of 64 operations doubles the size of the object. */
const DOUBLING_PATCH = JSON.stringify(
  Array.from({ length: 64 }, (_, index) => ({ op: "copy", from: "/spec", path: `/spec/${index}` })),
);

for (const [contentType, patch] of Object.entries(PATCHES)) {
  describeParser(`a patch of the type ${contentType}`, {
    parse: (body) => send(DEPLOYMENT, { verb: "patch", name: "a", contentType, body }),
    errors,
    samples: jsonSamples(patch),
    length,
    worstCases: [DEEP_LISTS, DEEP_OBJECTS, ALIAS_BOMB, DOUBLING_PATCH],
  });
}

describeParser("the options of a delete", {
  parse(body) {
    // Options in a body replace the query's `dryRun`, so the object must be restored afterwards.
    const location = { group: "apps", plural: "deployments", namespace: "shop", name: "a" };
    const stored = context.store.get(location) ?? {};
    try {
      return send(DEPLOYMENT, { verb: "delete", name: "a", body });
    } finally {
      context.store.put(location, stored);
    }
  },
  errors,
  samples: jsonSamples({ propagationPolicy: "Orphan", gracePeriodSeconds: 1, preconditions: {} }),
  length,
});

describeParser("the query of a list", {
  parse: (text) => send(DEPLOYMENT, { verb: "list", query: new URLSearchParams(text) }),
  errors,
  samples: [
    "limit=1&labelSelector=a!=b&fieldSelector=metadata.name=a",
    "resourceVersion=1&resourceVersionMatch=NotOlderThan&timeoutSeconds=1",
  ],
  length: HEAD_LENGTH,
});

describeParser("the query of a write", {
  parse: (text) =>
    send(DEPLOYMENT, {
      verb: "patch",
      name: "a",
      contentType: APPLY_PATCH,
      body: JSON.stringify(DEPLOYMENT),
      query: new URLSearchParams(`dryRun=All&${text}`),
    }),
  errors,
  samples: ["fieldManager=b&force=true&fieldValidation=Strict"],
  length: HEAD_LENGTH,
});

describeParser("the query of a watch", {
  parse: (text) => readWatchOptions(new URLSearchParams(text)),
  errors,
  samples: [
    "resourceVersion=1&timeoutSeconds=5&sendInitialEvents=1&resourceVersionMatch=NotOlderThan",
  ],
  length: HEAD_LENGTH,
});

describeParser<ReturnType<typeof parsePath> | undefined>("the URL of a request", {
  parse(url) {
    const head = parseRequestHead(Object.assign(new IncomingMessage(new Socket()), { url }));
    return head && parsePath(head.path, context.servedResources);
  },
  isRejection: (target) => target?.kind === "not-found",
  samples: [
    "/apis/apps/v1/namespaces/shop/deployments/%61/scale?a=b",
    "/api/v1/watch/pods",
    "/openapi/v3/apis/apps/v1",
    "/readyz",
  ],
  length: HEAD_LENGTH,
});
