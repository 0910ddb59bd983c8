import { expect, onTestFinished, test } from "vitest";
import { Informer } from "../../src/adapters/kubernetes/watch/informer.ts";
import type { JsonObject } from "../../src/core/model/object/json.ts";
import { idOf } from "../../src/core/model/object/live-object.ts";
import { objectKey } from "../../src/core/model/object/object-id.ts";
import { type ScriptedApi, sendJson, startScriptedApi } from "../support/network/scripted-api.ts";
import { eventually } from "../support/runner/eventually.ts";
import { SILENT_LOG } from "../support/time/system-ports.ts";

const [JOB, CONFIG_MAP] = [
  { apiVersion: "batch/v1", kind: "Job" },
  { apiVersion: "v1", kind: "ConfigMap" },
];

type Kind = typeof JOB;

function objectOf(kind: Kind, name: string, fields: JsonObject = {}): JsonObject {
  const metadata = { name, namespace: "shop", uid: `uid-${name}`, resourceVersion: "11" };
  return { ...kind, metadata, ...fields };
}

function eventLine(type: string, object: JsonObject): string {
  return `${JSON.stringify({ type, object })}\n`;
}

/** Starts a server whose watch adds and deletes `count` objects, and then adds one that remains. */
async function serve(kind: Kind, count: number): Promise<ScriptedApi> {
  return startScriptedApi((request, response) => {
    if (request.url?.includes("watch=true") !== true) {
      const body = { kind: `${kind.kind}List`, metadata: { resourceVersion: "10" }, items: [] };
      sendJson(response, { body });
      return;
    }
    for (let index = 0; index < count; index += 1) {
      response.write(eventLine("ADDED", objectOf(kind, `j${index}`)));
      response.write(eventLine("DELETED", objectOf(kind, `j${index}`, { status: "ended" })));
    }
    response.write(eventLine("ADDED", objectOf(kind, "last")));
  });
}

test.each([
  { title: "the last 100 deleted Jobs", kind: JOB, rememberedCount: 100 },
  { title: "no deleted object of another kind", kind: CONFIG_MAP, rememberedCount: 0 },
])("remembers the last state of $title", async ({ kind, rememberedCount }) => {
  const { client } = await serve(kind, 101);
  const informer = new Informer({
    client,
    selection: { ...kind, namespace: "shop", labelSelector: "", name: "" },
    findKind: async () => ({
      group: kind === JOB ? "batch" : "",
      version: "v1",
      kind: kind.kind,
      plural: `${kind.kind.toLowerCase()}s`,
      isNamespaced: true,
      isManageable: true,
      hasStatusSubresource: true,
    }),
    onChange: () => undefined,
    log: SILENT_LOG,
  });
  onTestFinished(() => informer.stop());
  await eventually("all events arrive", () => informer.state().objects.size === 1);
  const state = informer.state();
  const newest = state.deletedJobs.get(objectKey(idOf(objectOf(kind, "j100"))));
  const oldest = state.deletedJobs.get(objectKey(idOf(objectOf(kind, "j0"))));
  expect([state.deletedJobs.size, newest?.["status"], oldest]).toEqual([
    rememberedCount,
    rememberedCount === 0 ? undefined : "ended",
    undefined,
  ]);
});
