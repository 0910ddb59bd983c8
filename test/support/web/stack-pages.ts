import { STACK_TABS } from "../../../src/web/views/tabs.ts";

/** The overview and every tab of a stack, from a running agent, as one text. */
export async function fetchStackPages(pageUrl: string, stack: string): Promise<string> {
  const paths = ["/", ...STACK_TABS.map(({ id }) => `/stacks/${stack}?tab=${id}`)];
  const pages = paths.map(async (path) => (await fetch(`${pageUrl}${path}`)).text());
  return (await Promise.all(pages)).join("\n");
}
