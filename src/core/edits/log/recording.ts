import { dequal } from "dequal";
import { SECRET_MASK } from "../../model/base/credential-names.ts";
import { haveSameItems } from "../../model/base/memoize.ts";
import { driftIdentity, isResolvedDrift } from "../../state/status/drift-entries.ts";
import { objectOf } from "../proposals/proposal.ts";
import { type DriftScan, type ProposalRules, updateProposals } from "../proposals/tracking.ts";
import {
  type EditLog,
  entriesOf,
  identitiesOf,
  type LoggedEdit,
  type LoggedField,
  type LoggedProposal,
} from "./edit-log.ts";
import { limitLog } from "./limits.ts";

/** The drift that one pass found. Its `candidates` are empty for a stack without pull requests. */
export interface EditScan extends DriftScan {
  /** For each object, all of its drift or none. Before the writes, what is to be reverted is `open`. */
  readonly entries: readonly LoggedField[];
}

/** A field that is still to be given to an edit. */
interface Field extends Pick<LoggedEdit, "state" | "isReverting"> {
  readonly entry: LoggedField;
}

/** Extends the log by a pass. Each field that the pass found, or that has ended since, is in one edit. */
export function recordEdits(log: EditLog, scan: EditScan, rules: ProposalRules): EditLog {
  const tracked: readonly LoggedProposal[] = updateProposals(log.proposals, scan, rules);
  const found = Map.groupBy(
    scan.entries.filter((each) => each.action !== "ignored" || isResolvedDrift(each)),
    ({ id }) => id,
  );
  function isScanned(key: string): boolean {
    return found.has(key) || scan.checkedKeys.has(key);
  }
  const [earlierProposals, keptProposals] = [new Set(log.proposals), new Set(tracked)];
  const open = [...log.others, ...log.proposals].filter(
    (each) => each.state === "open" && isScanned(keyOf(each)),
  );
  const openByObject = Map.groupBy(open, keyOf);
  const fieldsByObject = new Map(
    [...new Set([...found.keys(), ...openByObject.keys()])].map((key) => [
      key,
      listFields(found.get(key) ?? [], openByObject.get(key) ?? [], scan),
    ]),
  );
  const proposals = tracked.map((each) => {
    const isCurrent = each.state === "open" || !earlierProposals.has(each);
    const fields = fieldsByObject.get(objectOf(each));
    return isCurrent && fields && each.stack === undefined ? withFields(each, fields) : each;
  });
  const formerProposals = log.proposals.flatMap((each) =>
    each.state === "open" || keptProposals.has(each) ? [] : withoutProposal(each),
  );
  const others = [
    ...[...log.others, ...formerProposals].filter((each) =>
      each.state === "open" ? !isScanned(keyOf(each)) : !isRepeated(each, found.get(keyOf(each))),
    ),
    ...[...fieldsByObject].flatMap(([key, fields]) =>
      groupFields(fields, openByObject.get(key) ?? [], scan.nowMs),
    ),
  ];
  const next = limitLog({ ...log, proposals, others }, rules.people);
  const isSame = haveSameItems(next.proposals, log.proposals) && haveSameEdits(next, log);
  return isSame ? log : next;
}

function haveSameEdits(next: EditLog, log: EditLog): boolean {
  const earlier = new Set(log.others);
  const { others, dropped } = next;
  return (
    dropped === log.dropped &&
    others.length === earlier.size &&
    others.every((each) => earlier.has(each))
  );
}

function keyOf(edit: LoggedEdit): string {
  return entriesOf(edit)[0]?.id ?? "";
}

/** The fields of one object that the pass found, followed by those of its open edits that have ended. */
function listFields(
  found: readonly LoggedField[],
  open: readonly LoggedEdit[],
  { isBeforeWrites }: EditScan,
): Set<Field> {
  const identities = new Set(found.map(driftIdentity));
  const writes = new Set(found.map(({ at, path }) => `${at} ${path}`));
  const ended = open.flatMap((edit) =>
    entriesOf(edit).flatMap((entry): Field | [] => {
      if (identities.has(driftIdentity(entry))) return [];
      if (edit.isReverting !== true || entry.action !== "open") return { entry, state: "gone" };
      // What was stored ahead of a revert may have been masked more than it is now.
      const isMasked = (entry.live ?? entry.desired) === SECRET_MASK;
      if (isMasked && writes.has(`${entry.at} ${entry.path}`)) return [];
      return { entry: { ...entry, action: "reverted" }, state: "reverted" };
    }),
  );
  const reverting = identitiesOf(open.filter(({ isReverting }) => isReverting));
  const present = found.map((entry): Field => {
    if (isResolvedDrift(entry)) return { entry, state: "reverted" };
    const isReverting =
      (isBeforeWrites === true && entry.action === "open") || reverting.has(driftIdentity(entry));
    return { entry, state: "open", ...(isReverting && { isReverting }) };
  });
  return new Set([...present, ...ended]);
}

/** Moves a field for each of the proposal's paths from `fields` into it. */
function withFields(proposal: LoggedProposal, fields: Set<Field>): LoggedProposal {
  const paths = new Set(proposal.drifts.map(({ path }) => path));
  const entries = [...fields].flatMap((field) =>
    paths.delete(field.entry.path) && fields.delete(field) ? field.entry : [],
  );
  return dequal(entries, entriesOf(proposal)) ? proposal : { ...proposal, entries };
}

function withoutProposal({
  entries = [],
  cutCount,
  state,
  foundAtMs,
  isReported,
}: LoggedEdit): LoggedEdit | [] {
  if (entries.length === 0) return [];
  return {
    entries,
    ...(cutCount && { cutCount }),
    state,
    foundAtMs,
    ...(isReported && { isReported }),
  };
}

/** Whether the same writer has made an ended edit again, which then takes its place. */
function isRepeated(edit: LoggedEdit, found: readonly LoggedField[] | undefined): boolean {
  if (found === undefined) return false;
  const repeats = edit.state === "gone" ? found : found.filter(isResolvedDrift);
  const identities = new Set(repeats.map(driftIdentity));
  return entriesOf(edit).every((each) => identities.has(driftIdentity(each)));
}

/** Groups one object's fields by writer and state. An open edit that has not changed is reused. */
function groupFields(
  fields: ReadonlySet<Field>,
  open: readonly LoggedEdit[],
  nowMs: number,
): readonly LoggedEdit[] {
  const groups = Map.groupBy(fields, ({ entry, state, isReverting }) =>
    JSON.stringify([entry.manager, state, isReverting]),
  );
  return [...groups.values()].flatMap(([first, ...others]) => {
    if (first === undefined) return [];
    const { entry, ...life } = first;
    const entries = [entry, ...others.map((each) => each.entry)];
    const same = open.find((each) => !("drifts" in each) && isSameEdit(each, { ...life, entries }));
    const continued = open.find((each) => identitiesOf([each]).has(driftIdentity(entry)));
    const foundAtMs = life.state === "open" && continued ? continued.foundAtMs : nowMs;
    return same ?? { ...life, entries, foundAtMs };
  });
}

function isSameEdit(earlier: LoggedEdit, next: Omit<LoggedEdit, "foundAtMs">): boolean {
  const { entries = [], cutCount = 0, state, isReverting } = earlier;
  return (
    state === next.state &&
    isReverting === next.isReverting &&
    entries.length + cutCount === next.entries?.length &&
    dequal(entries, next.entries.slice(0, entries.length))
  );
}
