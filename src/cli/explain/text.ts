import { maxTextWidth, padText, wrapText } from "../terminal/fit.ts";
import { type Line, paintSections } from "../terminal/line.ts";
import type { Palette } from "../terminal/palette.ts";
import type { Topic } from "./topic.ts";

/** Fixed, as for `--help`. */
const COLUMNS = 100;
/** With more meanings, only the first is printed in full. */
const DETAILED_MAX = 4;
/** A longer name gets a line of its own. */
const NAME_COLUMNS_MAX = 40;

const KIND_NAMES: Readonly<Record<Topic["kind"], string>> = {
  key: "configuration key",
  section: "configuration section",
  annotation: "annotation",
  label: "label",
  reason: "reason code",
  error: "error code",
  condition: "condition of an object",
  phase: "phase of an object",
  adoption: "reason why drift is not adopted",
};

type Row = readonly [name: string, text: string];

export function renderTopics(topics: readonly Topic[], palette: Palette): string {
  if (topics.length <= DETAILED_MAX) return paintSections(topics.map(topicLines), palette);
  const others = topics.slice(1).map((each): Row => [each.name, summarize(each)]);
  const list = [
    ["The name has more meanings. For details, give the whole name:"],
    ...table(others),
  ];
  return paintSections([...topics.slice(0, 1).map(topicLines), list], palette);
}

/** The names of the topics, by kind. */
export function renderNames(topics: readonly Topic[], palette: Palette): string {
  const sections = [...Map.groupBy(topics, ({ kind }) => kind)].map(([kind, members]) => [
    [{ text: KIND_NAMES[kind], tone: "strong" }] as const,
    ...paragraph(members.map(({ name }) => name).join(", ")),
  ]);
  return paintSections([...sections, [["next: lockstep explain <name>"]]], palette);
}

function topicLines(topic: Topic): readonly Line[] {
  const { kind, name, meaning, values, keys, nextStep } = topic;
  const facts = Object.entries({
    "shown as:": topic.label,
    "values:": values,
    "default:": topic.default,
  });
  const rows = facts.flatMap(([label, text]): Row[] => (text === undefined ? [] : [[label, text]]));
  const keyRows = keys?.map((each): Row => [lastStepOf(each), summarize(each)]);
  return [
    [{ text: name, tone: "strong" }, ` (${KIND_NAMES[kind]})`],
    ...(meaning === "" ? [] : paragraph(meaning)),
    ...table(keyRows ?? [...rows, ["next:", nextStep]]),
  ];
}

function summarize(topic: Topic): string {
  const { kind, meaning, keys } = topic;
  if (keys !== undefined) return `${meaning} Keys: ${keys.map(lastStepOf).join(", ")}.`.trim();
  if (kind !== "key") return `${meaning} (${KIND_NAMES[kind]})`;
  if (topic.default === undefined || topic.default === "not set") return meaning;
  return `${meaning} ${topic.default === "required" ? "Required" : `Default: ${topic.default}`}.`;
}

function lastStepOf({ name }: Topic): string {
  return name.slice(name.lastIndexOf(".") + 1);
}

function paragraph(text: string): readonly Line[] {
  return wrapText(text, COLUMNS - 2).map((line) => [`  ${line}`]);
}

function table(rows: readonly Row[]): readonly Line[] {
  const names = rows.map(([name]) => name).filter((name) => name.length <= NAME_COLUMNS_MAX);
  const columns = maxTextWidth(names);
  return rows.flatMap(([name, text]) => {
    const lines = wrapText(text, COLUMNS - columns - 4);
    return (name.length > columns ? ["", ...lines] : lines).map((line, index) => [
      `  ${padText(index === 0 ? name : "", columns)}  ${line}`,
    ]);
  });
}
