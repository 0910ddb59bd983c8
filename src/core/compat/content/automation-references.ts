// Flux's controllers follow the references of an applied object with their own rights. So these
// references have the limits of a child's declaration.

import { SOURCE_KINDS } from "../../catalogue/delivery/automation.ts";
import { GROUPS } from "../../compat/flux/names.ts";
import { isSameRepository } from "../../compat/repositories.ts";
import { describeToolObject } from "../../compat/tool.ts";
import { type StackConfig, toolChildDefaultsOf } from "../../config/agent-config.ts";
import { checkHostAndPort, coversServer } from "../../config/values/network.ts";
import { formatLocation, type ParsedManifest } from "../../manifests/manifest.ts";
import type { Problem } from "../../model/base/problem.ts";
import { type Json, type JsonObject, objectAt, textAt, valueAt } from "../../model/object/json.ts";
import type { ObjectId } from "../../model/object/object-id.ts";
import { isListedRepository } from "../repositories.ts";

export type AutomationServer = { readonly repository: string } | { readonly host: string };

/** Why the stack may not use an object, if it may not. */
export type DenyAccess = (id: ObjectId) => string | undefined;

/** The Flux sources in `spec.sourceRef`, or one level deeper, as in Pulumi's `spec.fluxSource.sourceRef`. */
export function findSourceRefs(
  { id, body }: ParsedManifest,
  namespace: string,
): readonly ObjectId[] {
  if (!id.group.includes(".")) return [];
  const spec = objectAt(body, "spec") ?? {};
  const defaultKind = id.kind === "ImageUpdateAutomation" ? "GitRepository" : "";
  return [spec, ...Object.values(spec)].flatMap((section) => {
    const ref = objectAt(section, "sourceRef");
    const [kind = defaultKind, name] = [textAt(ref, "kind"), textAt(ref, "name")];
    if (name === undefined || !SOURCE_KINDS.includes(kind)) return [];
    return { group: GROUPS.source, kind, name, namespace: textAt(ref, "namespace") || namespace };
  });
}

/** The server of a source, or the one that another Flux object sends credentials to. */
export function findServer({ kind }: ObjectId, body: JsonObject): AutomationServer | undefined {
  const [url] = ["url", "endpoint", "image", "address"].flatMap(
    (key) => textAt(body, "spec", key) ?? [],
  );
  const logsIn =
    ["secretRef", "certSecretRef", "serviceAccountName"].some((key) =>
      valueAt(body, "spec", key),
    ) || (textAt(body, "spec", "provider") ?? "generic") !== "generic";
  if (url === undefined || !(logsIn || SOURCE_KINDS.includes(kind))) return undefined;
  if (kind === "GitRepository") return { repository: url };
  const [host = ""] = url.replace(/^[a-z]+:\/\//i, "").split("/");
  const isOnDockerHub = kind === "ImageRepository" && !/^(?:[^/]*[.:][^/]*|localhost)\//.test(url);
  return { host: isOnDockerHub ? "docker.io" : host.replace(/^.*@/, "").toLowerCase() };
}

export function findReferenceDenial(
  { body, location }: ParsedManifest,
  id: ObjectId,
  stack: StackConfig,
  deny: DenyAccess,
): Problem | undefined {
  const [where, subject] = [formatLocation(location), `${describeToolObject(id)} is not applied`];
  const reason = [id, ...listReferences(body["spec"] ?? null, id)].map(deny).find(Boolean);
  if (reason !== undefined) {
    const expected = "only objects and references that the stack's allow permits";
    return { where, what: `${subject}: ${reason}`, expected };
  }
  const server = findServer(id, body);
  if (server === undefined || isAllowedServer(server, stack)) return undefined;
  const expected =
    "host" in server
      ? `${server.host} in source.allowHosts`
      : "its URL in children.allow.repositories";
  return { where, what: `${subject}: its server is not allowed`, expected };
}

/** The Secrets that a `spec` names. A reference into another namespace counts as the owner being there. */
function listReferences(value: Json, owner: ObjectId, key = ""): readonly ObjectId[] {
  if (typeof value !== "object" || value === null) return [];
  const [name = "", namespace] = [textAt(value, "name"), textAt(value, "namespace")];
  return [
    ...(/secretRef$/i.test(key) ? [{ ...owner, group: "", kind: "Secret", name }] : []),
    ...(namespace ? [{ ...owner, namespace }] : []),
    ...Object.entries(value).flatMap(([each, member]) => listReferences(member, owner, each)),
  ];
}

export function isAllowedServer(server: AutomationServer, stack: StackConfig): boolean {
  const { children, remotes, source } = stack;
  if ("repository" in server) {
    const own = [source.url, toolChildDefaultsOf(stack).source.url, ...(children?.aliases ?? [])];
    return (
      own.some((each) => isSameRepository(each, server.repository)) ||
      isListedRepository(server.repository, children?.allow.repositories ?? [])
    );
  }
  const wanted = checkHostAndPort(server.host);
  return wanted.ok && remotes.allowHosts.some((each) => coversServer(each, wanted.value));
}
