import { compareText } from "../../core/model/base/text.ts";
import { elementId } from "../html/elements.ts";
import { type ElementContent, element, type PageNode } from "../html/node.ts";
import { html } from "../html/tags.ts";
import { LABELS_MAX, type ListChoice, listPath, orderOf, type SortKey } from "./list-choice.ts";
import { filterEntries, type ListEntry } from "./list-entries.ts";

/** With more values, a text box takes the place of the menu. */
const OPTIONS_MAX = 200;

const ORDERS: Readonly<Record<SortKey | `-${SortKey}`, string>> = {
  state: "Urgent first",
  "-state": "In sync first",
  name: "Name, A to Z",
  "-name": "Name, Z to A",
  namespace: "Namespace, A to Z",
  "-namespace": "Namespace, Z to A",
  rollout: "Newest rollout",
  "-rollout": "Oldest rollout",
};

type Option = readonly [value: string, text: string];

/** A plain form, so the choice ends up in the address. Each option has the number of stacks that it would list. */
export function renderFilters(entries: readonly ListEntry[], choice: ListChoice): ElementContent {
  const { group, team = "", labels = [] } = choice;
  const isFiltered = team !== "" || labels.length > 0;
  if (entries.length < 2 && !isFiltered) return undefined;
  const teams = filterEntries(entries, { group, labels }).map((each) => each.team);
  const labelMenus = [...labels, ""].slice(0, LABELS_MAX).map((chosen, index) => {
    const others = labels.filter((each) => each !== chosen);
    const values = filterEntries(entries, { group, team, labels: others })
      .flatMap((each) => each.labels)
      .filter((each) => !others.includes(each));
    const options = listOptions(values, chosen, "Any");
    return (
      options.length > 1 &&
      renderMenu(index === 0 ? "Label" : "And label", "label", options, chosen)
    );
  });
  return html.form(
    {
      id: "filters",
      class: "list-filters",
      action: "/stacks",
      autocomplete: "off",
      "aria-label": "Filter the stacks",
    },
    group && html.input({ type: "hidden", name: "state", value: group }),
    renderMenu("Team", "team", listOptions(teams, team, "All teams"), team),
    labelMenus,
    renderMenu("Order", "sort", Object.entries(ORDERS), orderOf(choice)),
    html.div(
      html.button({ class: "button" }, "Show"),
      isFiltered &&
        html.a({ href: listPath({ ...choice, team: "", labels: [], page: 1 }) }, "Clear"),
    ),
  );
}

/** The chosen value stays, even if no stack has it any more. */
function listOptions(
  values: readonly string[],
  chosen: string,
  anyText: string,
): readonly Option[] {
  const groups = Map.groupBy(values, (each) => each);
  return [...new Set(["", chosen, ...groups.keys()])]
    .toSorted(compareText)
    .map((each) => [each, each === "" ? anyText : `${each} (${groups.get(each)?.length ?? 0})`]);
}

/** The ids let a live update keep what the user has picked but not yet sent. */
function renderMenu(
  title: string,
  name: string,
  options: readonly Option[],
  chosen: string,
): PageNode {
  const id = elementId("menu", name, chosen);
  if (options.length > OPTIONS_MAX) {
    const placeholder = name === "label" ? "key=value" : "Name or namespace";
    return html.label({ id }, html.span(title), html.input({ name, value: chosen, placeholder }));
  }
  const items = options.map(([value, text]) => {
    const selected = value === chosen ? "" : undefined;
    return element("option", { id: elementId("option", id, value), value, selected }, text);
  });
  return html.label({ id }, html.span(title), element("select", { name }, items));
}
