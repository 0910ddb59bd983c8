import { expect, test } from "vitest";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";
import { idOf } from "../../../../../src/core/model/object/live-object.ts";
import { objectKey } from "../../../../../src/core/model/object/object-id.ts";
import {
  indexBystanders,
  type NearbyStack,
} from "../../../../../src/core/release/judgement/bystanders.ts";
import { rolloutStatusOf } from "../../../../support/rollout/builders.ts";

/** An unready Pod, and its Service. */
function app(name: string, namespace: string, setting = ""): readonly JsonObject[] {
  const metadata = { name, namespace, labels: { app: name } };
  const spec = { containers: [{ name, env: [{ name: "PEER", value: setting }] }] };
  const service = { selector: metadata.labels, clusterIP: `10.0.0.${name.length}` };
  return [
    { apiVersion: "v1", kind: "Pod", metadata, spec },
    { apiVersion: "v1", kind: "Service", metadata, spec: service },
  ];
}

function view(relation: NearbyStack["relation"], objects: readonly JsonObject[]): NearbyStack {
  const rollouts = new Map(objects.map((each) => [objectKey(idOf(each)), rolloutStatusOf(each)]));
  return { relation, edges: [], rollouts, objects: [], changed: new Set(), releases: [] };
}

// Columns: the namespace of `db` in another stack, a setting of `api`, one of `db`, and what `db` is to `api`.
test.each([
  ["data", "", "", undefined],
  ["data", "db", "", undefined],
  ["data", "db.data.svc.cluster.local", "", "dependency"],
  ["data", "postgres://app@db-0.db.data:5432/shop", "", "dependency"],
  ["data", "http://10.0.0.2/", "", "dependency"],
  ["shop", "uses a db", "", "neighbour"],
  ["shop", "db", "", "dependency"],
  ["shop", "$(DB_SERVICE_HOST)", "", "dependency"],
  ["shop", "", "api:8080", undefined],
  ["shop", "db", "api:8080", "neighbour"],
])("a db in %s, with the settings %j and %j, is: %s", (namespace, ofApi, ofDb, relation) => {
  const views = [view("own", app("api", "shop", ofApi)), view("other", app("db", namespace, ofDb))];
  expect(indexBystanders(views)(["Pod/shop/api"]).bystanders[0]?.relation).toBe(relation);
});

test("the rollouts of the workloads that one calls are listed, and no others", () => {
  const releases = ["db", "mail"].map((name) => ({ id: `Pod/data/${name}`, by: "a", atMs: 0 }));
  const other = { ...view("other", [...app("db", "data"), ...app("mail", "data")]), releases };
  const views = [view("own", app("api", "shop", "db.data.svc")), other];
  expect(indexBystanders(views)(["Pod/shop/api"]).releases).toEqual([releases[0]]);
});
