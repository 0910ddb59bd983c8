import { objectLogPath, objectPath } from "../../agent/runtime/page-paths.ts";
import { ClusterError } from "../../core/model/base/errors.ts";
import { byUrgency, type Inspection, type PodSummary } from "../../core/report/inspection.ts";
import type { PageStack } from "../../core/report/page-document.ts";
import type { ObjectStatus } from "../../core/state/status/status-document.ts";
import { createObjectNamer, describeVersion } from "../../core/state/wording/objects.ts";
import { hint } from "../html/elements.ts";
import { type ElementContent, joinWith, type PageNode } from "../html/node.ts";
import { html } from "../html/tags.ts";
import type { Visit } from "../http/route-table.ts";
import { renderObjectButtons } from "../views/actions.ts";
import { appearanceOf, stateLabelOf } from "../views/appearance.ts";
import { badge } from "../views/badge.ts";
import { renderHeader } from "../views/header.ts";
import { logCommand, manifestCommand } from "../views/kubectl.ts";
import { countReady } from "../views/pods.ts";
import { htmlReply, type PageResponse } from "../views/reply.ts";
import { stackLink } from "../views/route.ts";

export interface FoundObject {
  readonly stack: PageStack;
  readonly object: ObjectStatus;
  readonly inspection: Inspection | undefined;
  /** Those that need attention come first. */
  readonly pods: readonly PodSummary[];
  /** Whether the visitor may read the log of the first pod. */
  readonly mayReadLog: boolean;
  readonly mayReadManifest: boolean;
}

/** The object `id` of the stack in the path, if the visitor sees both. */
export async function findObject(visit: Visit): Promise<FoundObject | undefined> {
  const { visitor, params, query } = visit;
  function findStack(): PageStack | undefined {
    return visitor.read().stacks.find(({ status }) => status.name === params["stack"]);
  }
  await findStack()?.load?.("objects");
  const stack = findStack();
  const object = stack?.status.objects.find(({ id }) => id === query.get("id"));
  if (stack === undefined || object === undefined) return undefined;
  const inspection = stack.inspect?.(object.id);
  const pods = (inspection?.groups ?? []).flatMap((group) => group.pods).toSorted(byUrgency);
  const [readable, mayReadManifest] = await Promise.all([
    findReadable(visit, pods.slice(0, 1)),
    visitor.may({ kind: "object", id: object.id }),
  ]);
  return { stack, object, inspection, pods, mayReadLog: readable.length > 0, mayReadManifest };
}

export function notFound(visit: Visit): PageResponse {
  const title = "No such object";
  const sentence = "It may have been deleted or replaced.";
  const trail = [stackLink(visit.params["stack"] ?? "")];
  return htmlReply(visit, { title, status: 404 }, renderHeader({ trail, title, sentence }));
}

export function logPath(
  { stack, object }: FoundObject,
  choice: Readonly<Record<string, string>> = {},
): string {
  return objectLogPath(stack.status.name, object.id, choice);
}

const TONES = { stalled: "bad", held: "held", moving: "moving", ready: "good" } as const;

/** One tab of an object's page, below the header that all of them share. */
export function showTab(
  visit: Visit,
  found: FoundObject,
  tab: "Summary" | "Logs" | "Manifest",
  ...content: readonly ElementContent[]
): PageResponse {
  const { stack, object, pods } = found;
  const { name, notEnforcing, rollback } = stack.status;
  const title = createObjectNamer(stack.status)(object.id);
  const { group, icon: iconName } = appearanceOf(object);
  const facts = [describeVersion(object, rollback !== undefined) || undefined, countReady(pods)];
  const state =
    notEnforcing === undefined
      ? {
          badge: badge({ iconName, tone: TONES[group] }, stateLabelOf(object)),
          sentence: joinWith(" · ", facts),
        }
      : {
          badge: badge({ iconName: "alert", tone: "bad" }, "Unknown"),
          sentence: "The stack is not enforced, so this page may be outdated.",
        };
  const actions = renderObjectButtons(stack, object);
  const paths = {
    Summary: objectPath(name, object.id),
    ...((found.mayReadLog || tab === "Logs") && { Logs: logPath(found) }),
    ...((found.mayReadManifest || tab === "Manifest") && {
      Manifest: `${objectPath(name, object.id)}&tab=manifest`,
    }),
  };
  const links = Object.entries(paths).map(([text, href]) =>
    html.a({ href, "aria-current": text === tab ? "page" : undefined }, text),
  );
  return htmlReply(
    visit,
    { title: tab === "Summary" ? title : `${tab} of ${title}`, isLive: tab !== "Logs" },
    renderHeader({ trail: [stackLink(name)], title, actions, ...state }),
    html.nav({ class: "tabs", "aria-label": "Views of the object" }, links),
    content,
  );
}

export function titledSection(title: string, ...content: readonly ElementContent[]): PageNode {
  return html.section({ class: "findings" }, html.h3(title), content);
}

/** Those of the pods whose logs the visitor may read. */
export async function findReadable(
  { visitor }: Visit,
  pods: readonly PodSummary[],
): Promise<readonly PodSummary[]> {
  const rights = await Promise.all(
    pods.map(async ({ namespace, name }) => visitor.may({ kind: "log", namespace, pod: name })),
  );
  return pods.filter((_, index) => rights[index]);
}

/** @param pod One whose log the visitor may not read. */
export function explainLogDenial(visit: Visit, what: string, pod: PodSummary): ElementContent {
  const failing = pod.containers.find(({ isHealthy }) => !isHealthy);
  const source = { namespace: pod.namespace, pod: pod.name, container: failing?.name ?? "" };
  const command = logCommand(source, failing?.state === "CrashLoopBackOff");
  return explainDenial(visit, what, "the right to get pods/log", command);
}

export function explainManifestDenial(visit: Visit, id: string): ElementContent {
  return explainDenial(visit, "Manifests", "the right to get this object", manifestCommand(id));
}

function explainDenial(
  { visitor }: Visit,
  what: string,
  right: string,
  command: PageNode,
): ElementContent {
  const need = visitor.user === undefined ? "a login (agent.auth)" : right;
  return hint(`${what} need ${need}. With access to the cluster, run `, command, ".");
}

/** @param permission What the stack's account lacks if the read was denied. */
export function explainReadError(error: unknown, permission: string): string {
  if (!(error instanceof ClusterError)) throw error;
  return error.code === "forbidden"
    ? `Not shown, because Lockstep may not ${permission} in this namespace. Add that to the stack's role, or run lockstep install again.`
    : `Cannot be read: ${error.message}`;
}
