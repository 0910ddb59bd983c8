import { ANY_API } from "../../../core/manifests/render/api-use.ts";
import { compactString } from "../../../core/manifests/yaml/strings.ts";
import { takeTurn } from "../../clock/system-clock.ts";
import { unpackDependencyArchives } from "./archive.ts";
import type { Files } from "./inputs.ts";
import { mayCallRandom } from "./random-calls.ts";

/** The search yields after this many bytes, which take a few hundredths of a second. */
const STEP_BYTES = 2 ** 20;

/** With more names than this, a build counts as asking for any API. */
const ASKED_APIS_MAX = 200;

/** In a quoted string of YAML or JSON, the quotes of an action are escaped. */
const LITERAL = String.raw`\\*["\x60]([\w./-]+)\\*["\x60]`;
const FIELD = String.raw`[\w$.]{0,100}\.APIVersions`;
/**
 * A test for a fixed name, or else any other use of the list of APIs or of the object that has it. Prose has
 * no dot or quote before these words.
 */
const API_TEST = new RegExp(
  [
    String.raw`\.APIVersions\.Has\s+${LITERAL}`,
    String.raw`\bhas\s+${LITERAL}\s+${FIELD}(?![\w.])`,
    String.raw`[."'\x60]APIVersions\b`,
    String.raw`["\x60]Capabilities\\*["\x60]`,
    String.raw`\.Capabilities(?![\w.])`,
  ].join("|"),
  "g",
);

/** What a word search finds in a build's charts, values and arguments. Any of them may reach `tpl`. */
export interface TemplateFindings {
  readonly mayBeRandom: boolean;
  /** See `ApiUse.asked`. It lacks the APIs of `lookup`, which only a run shows. */
  readonly askedApis: readonly string[];
}

export async function searchTemplates(
  files: Files,
  args: readonly string[],
): Promise<TemplateFindings> {
  const sources = [
    ...(await unpackDependencyArchives(files)).values(),
    ...args.map((each) => Buffer.from(each)),
  ];
  const asked = new Set<string>();
  let mayBeRandom = false;
  let stepBytes = 0;
  for (const bytes of sources) {
    const text = bytes.toString("latin1");
    mayBeRandom ||= mayCallRandom(text);
    const mayAsk = text.includes("APIVersions") || text.includes("Capabilities");
    for (const [, tested, listed] of mayAsk ? text.matchAll(API_TEST) : []) {
      if (asked.has(ANY_API)) break;
      // A copy, because a match would keep the whole text in memory.
      const name = compactString(tested ?? listed ?? ANY_API);
      asked.add(asked.size < ASKED_APIS_MAX ? name : ANY_API);
    }
    stepBytes += bytes.length;
    if (stepBytes < STEP_BYTES) continue;
    stepBytes = 0;
    await takeTurn();
  }
  return { mayBeRandom, askedApis: asked.has(ANY_API) ? [ANY_API] : [...asked].toSorted() };
}
