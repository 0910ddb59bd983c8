// Up to version 7, the keys `offers` and `queue` and the status each had their own copy of an edit.

import { z } from "zod";
import {
  isJsonList,
  isJsonObject,
  type JsonObject,
  parseStrictJson,
} from "../../model/object/json.ts";
import { driftIdentity, isResolvedDrift } from "../status/drift-entries.ts";
import { type DriftStatus, driftSchema } from "../status/status-document.ts";
import { recordIn, type StateData, statusIn } from "./state-data.ts";

/** Joins the three copies in the key `edits`. Reading that key drops what is malformed. */
export function withEditLog(earlier: StateData): StateData {
  const { offers: _, queue = "", ...data } = earlier;
  const { notes, offers } = recordIn(earlier, "offers");
  const queued = z.array(driftSchema).safeParse(parseStrictJson(queue)?.value).data ?? [];
  const shown = statusIn(earlier)?.drift.toReversed() ?? [];
  const unreported = new Set(queued.map(driftIdentity));
  const entries = new Map([...shown, ...queued].map((each) => [driftIdentity(each), each]));
  const open = new Set(shown.filter((each) => !isResolvedDrift(each)).map(driftIdentity));
  function lifeOf(entry: DriftStatus): { state: string; isReported?: true } {
    if (open.has(driftIdentity(entry))) return { state: "open" };
    const state = isResolvedDrift(entry) ? "reverted" : "gone";
    return unreported.has(driftIdentity(entry)) ? { state } : { state, isReported: true };
  }
  const edits = Map.groupBy(entries.values(), (each) =>
    JSON.stringify([each.id, each.manager, each.seenAt, lifeOf(each)]),
  );
  const others = [...edits.values()].flatMap(([first, ...rest]) => {
    const foundAtMs = Date.parse(first?.seenAt ?? "") || 0;
    return first ? { entries: [first, ...rest], ...lifeOf(first), foundAtMs } : [];
  });
  const fields = isJsonList(offers) ? offers.filter(isJsonObject) : [];
  const byEdit = Map.groupBy(fields, ({ edit, id, stack }) => JSON.stringify([edit, id, stack]));
  const proposals = [...byEdit.values()].map(toProposal);
  if (notes === undefined && others.length === 0) return data;
  return { ...data, edits: JSON.stringify({ notes, dropped: 0, proposals, others }) };
}

/** Each field repeated the state and the review of its edit. */
function toProposal(fields: readonly JsonObject[]): object {
  const { state, isReverting, foundAtMs, stack } = fields[0] ?? {};
  const offeredIn = fields.find(({ pullRequest }) => pullRequest !== 0)?.["pullRequest"];
  // If a part of the edit was never listed, neither was the edit.
  const listedIn = fields.map(({ reportedIn = 0 }) => Number(reportedIn));
  const [, outcome = "pending"] =
    OUTCOMES.find(([flag]) => fields.some((each) => each[flag] === true)) ?? [];
  return {
    drifts: fields.map(toDrift),
    state,
    isReverting,
    foundAtMs,
    pullRequest: offeredIn ?? (listedIn.includes(0) ? 0 : Math.max(...listedIn)),
    isOffered: offeredIn !== undefined,
    outcome,
    stack,
  };
}

const OUTCOMES = [
  ["isDeclined", "declined"],
  ["isResolved", "merged"],
  ["isAcknowledged", "acknowledged"],
] as const;

/** A withheld drift had the class `missing`, so that an earlier release would skip it. */
function toDrift(field: JsonObject): object {
  const { id, path, desired, live, nextItem, withheld, excerpt, manager, user, at } = field;
  const withheldClass = field["withheldClass"] ?? (path === "" ? "missing" : "changed");
  const kind = withheld === undefined ? field["class"] : withheldClass;
  return { id, class: kind, path, desired, live, nextItem, withheld, excerpt, manager, user, at };
}
