import { stackPath } from "../../agent/runtime/page-paths.ts";
import { LOG_LIMITS, type LogRequest, type PodSummary } from "../../core/report/inspection.ts";
import { type ElementContent, element, type PageNode } from "../html/node.ts";
import { html } from "../html/tags.ts";
import type { Visit } from "../http/route-table.ts";
import { type FoundObject, findReadable } from "./frame.ts";

const FILTER_LENGTH_MAX = 200;
const OPTIONS_MAX = 200;

/** What the query asks for. An empty name stands for all. */
export interface LogChoice extends Omit<LogRequest, "sources"> {
  readonly namespace: string;
  readonly pod: string;
  readonly container: string;
  readonly filter: string;
  readonly isDownload: boolean;
}

export function logChoiceOf(query: URLSearchParams): LogChoice {
  const [isPrevious, isDownload] = [query.has("previous"), query.has("download")];
  return {
    namespace: query.get("namespace") ?? "",
    pod: query.get("pod") ?? "",
    container: query.get("container") ?? "",
    filter: (query.get("filter") ?? "").slice(0, FILTER_LENGTH_MAX),
    isPrevious,
    isDownload,
    isFollowed: query.has("follow") && !isPrevious && !isDownload,
  };
}

interface ChosenSources extends Pick<LogRequest, "sources"> {
  /** The containers that match, including those beyond the limits or the visitor's rights. */
  readonly matchCount: number;
  /** The first matching pod whose log the visitor may not read. */
  readonly denied: PodSummary | undefined;
}

/** The containers to read: those that match and that the visitor may read, with failing pods first. */
export async function chooseSources(
  visit: Visit,
  pods: readonly PodSummary[],
  choice: LogChoice,
): Promise<ChosenSources> {
  function isChosen(key: "namespace" | "pod" | "container", name: string): boolean {
    return choice[key] === "" || choice[key] === name;
  }
  function sourcesOf({ namespace, name: pod, containers }: PodSummary): LogRequest["sources"] {
    if (!isChosen("namespace", namespace) || !isChosen("pod", pod)) return [];
    return containers
      .filter(
        ({ name, restarts }) => isChosen("container", name) && (restarts > 0 || !choice.isPrevious),
      )
      .map(({ name }) => ({ namespace, pod, container: name }));
  }
  const matching = pods.filter((pod) => sourcesOf(pod).length > 0);
  const first = matching.slice(0, LOG_LIMITS.pods);
  const readable = await findReadable(visit, first);
  return {
    sources: readable.flatMap(sourcesOf).slice(0, LOG_LIMITS.containers),
    matchCount: matching.flatMap(sourcesOf).length,
    denied: first.find((pod) => !readable.includes(pod)),
  };
}

export function renderLogForm({ stack, object, pods }: FoundObject, choice: LogChoice): PageNode {
  const containers = pods.flatMap((pod) => pod.containers.map(({ name }) => name));
  const podNames = pods.map(({ name }) => name);
  const filter = { name: "filter", value: choice.filter, maxlength: String(FILTER_LENGTH_MAX) };
  return html.form(
    { class: "log-form", action: `${stackPath(stack.status.name)}/log` },
    html.input({ type: "hidden", name: "id", value: object.id }),
    html.label({ class: "grow" }, "Filter", html.input({ type: "search", ...filter })),
    select("Pod", "pod", podNames, choice.pod),
    select("Container", "container", containers, choice.container),
    checkbox("Previous run", "previous", choice.isPrevious),
    checkbox("Follow", "follow", choice.isFollowed),
    html.div(
      html.button({ class: "button primary" }, "Show"),
      html.button({ class: "button", name: "download", value: "" }, "Download"),
    ),
  );
}

function select(
  label: string,
  name: string,
  all: readonly string[],
  chosen: string,
): ElementContent {
  const values = new Set(["", ...[...new Set(all)].slice(0, OPTIONS_MAX), chosen]);
  const options = [...values].map((value) =>
    element("option", { value, selected: value === chosen ? "" : undefined }, value || "All"),
  );
  return html.label(label, element("select", { name }, options));
}

function checkbox(label: string, name: string, isChecked: boolean): ElementContent {
  const input = html.input({ type: "checkbox", name, checked: isChecked ? "" : undefined });
  return html.label({ class: "check" }, input, label);
}
