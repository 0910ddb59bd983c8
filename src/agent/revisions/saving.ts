import type { Declarations } from "../../core/children/declarations/declarations.ts";
import { ClusterError } from "../../core/model/base/errors.ts";
import { encodeDeclarations, encodeDetails, encodeObjects } from "../../core/revisions/codec.ts";
import { partIdsOf, type RevisionEntry } from "../../core/revisions/entry.ts";
import type { ContentDigester } from "../../core/rollout/restart/source-view.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { storeAccessOf } from "./access.ts";
import type { RevisionArchive } from "./archive.ts";
import { partObjectOf } from "./index-secret.ts";
import type { RevisionObjects } from "./object-groups.ts";
import { mapLimited } from "./part-reader.ts";
import { encodeInputs, type StoredRevision } from "./restoration.ts";
import { type RevisionUse, selectEarlierEntries } from "./retention.ts";
import { readSignedChart, readSignedCommit, rightsOf } from "./rights.ts";

interface Context {
  readonly setup: StackSetup;
  readonly archive: RevisionArchive;
}

interface EncodedRevision {
  readonly entry: RevisionEntry;
  readonly objects: RevisionObjects;
  /** For each part, by id, a function that returns its text. */
  readonly parts: ReadonlyMap<string, () => string>;
}

/** Worth a memo: a parent may declare thousands of children, and most commits change no declaration. */
function identifyDeclarations(declarations: Declarations, keys: ContentDigester): string {
  return keys.digest(partObjectOf(encodeDeclarations(declarations)));
}

/** Makes a revision the newest one in the archive, and drops what is no longer needed. @throws {ClusterError} */
export async function saveRevision(
  context: Context,
  revision: StoredRevision<unknown>,
  use: RevisionUse,
): Promise<void> {
  const { archive } = context;
  const { writer } = archive;
  const keys = writer.index.keys ?? (await prepareIndex(context));
  const newest = await encodeRevision(context, revision, { use, keys });
  const newParts = new Map([...newest.parts].filter(([id]) => !archive.isStored(id)));
  const entries = [newest.entry];
  for (const entry of (await selectEarlierEntries(archive, newest, use)).map(withoutValues)) {
    // Only the revisions of an earlier name have parts to copy. One with a damaged part is dropped.
    const missing = partIdsOf(entry).filter((id) => !archive.isStored(id) && !newParts.has(id));
    const copies =
      missing.length === 0
        ? []
        : await archive.read(entry, async (read) =>
            mapLimited(missing, async (id) => [id, await read(id)] as const),
          );
    for (const [id, text] of copies ?? []) newParts.set(id, () => text);
    if (copies !== undefined) entries.push(entry);
  }
  if (use.isUrgent !== true) await writer.deleteUnusedParts();
  if (newParts.size === 0 && JSON.stringify(entries) === JSON.stringify(writer.index.entries)) {
    return;
  }
  // Sign with the keys that are in the cluster now, or a restart could not check the signature.
  if ((await storeAccessOf(context.setup).readKeys()) !== keys) {
    throw new ClusterError("conflict", "the digest keys have changed");
  }
  try {
    await writer.replaceEntries(entries, newParts, keys);
  } catch (error) {
    // Free the quota that the parts of an incomplete revision take.
    if (error instanceof ClusterError && error.code === "quota") await writer.deleteUnusedParts();
    throw error;
  }
  archive.markWritten(newParts.keys(), keys);
  if (use.isUrgent !== true) await writer.deleteUnusedParts();
}

function withoutValues(entry: RevisionEntry): RevisionEntry {
  const { values, ...parts } = entry.parts;
  return values === undefined ? entry : { ...entry, parts };
}

/** Checks the rights for an index that is missing or unusable. @returns the keys to sign it with. */
async function prepareIndex({ setup, archive }: Context): Promise<ContentDigester> {
  const access = storeAccessOf(setup);
  const { ref } = archive.writer.index;
  if (await access.mayUse(ref)) return access.readOrCreateKeys();
  const secret = `${ref.id.namespace}/${ref.id.name}`;
  throw new ClusterError(
    "forbidden",
    `the agent needs get, create, patch and delete on the Secret ${secret}`,
  );
}

async function encodeRevision(
  { setup, archive }: Context,
  revision: StoredRevision<unknown>,
  { use, keys }: { readonly use: RevisionUse; readonly keys: ContentDigester },
): Promise<EncodedRevision> {
  const { commit, checkout, inputsId, renderDigest, location, content } = revision;
  const { objects, texts } = archive.groupsFor(keys).encode(checkout.desired.manifests, use, keys);
  const parts = new Map(
    objects.groups.map((group) => [group.id, () => texts.get(group.id) ?? encodeObjects(group)]),
  );
  function addPart(text: string): string {
    const id = keys.digest(partObjectOf(text));
    parts.set(id, () => text);
    return id;
  }
  function addDeclarations(declarations: Declarations | undefined): string {
    if (declarations === undefined) return addPart(encodeDeclarations(undefined));
    const id = setup.workingSet.call(identifyDeclarations, declarations, keys);
    parts.set(id, () => encodeDeclarations(declarations));
    return id;
  }
  const signedCommit =
    archive.entries.find((each) => each.commit === commit)?.signedCommit ??
    (await readSignedCommit(setup, commit));
  const entry = {
    commit,
    message: checkout.message,
    inputsId,
    renderDigest,
    footprint: checkout.footprint,
    location,
    content,
    signedCommit,
    signedChart: await readSignedChart(setup, revision.downloads?.chart, archive.entries),
    rights: rightsOf(setup, revision),
    parts: {
      objects: objects.groups.map(({ id }) => id),
      details: addPart(encodeDetails(checkout)),
      declarations: addDeclarations(checkout.declarations),
      inputs: addPart(encodeInputs(revision)),
      ...(use.values !== undefined && { values: addPart(use.values) }),
    },
  };
  return { entry, objects, parts };
}
