/**
 * Filters each stack's objects by the words in its search box. The style sheet hides the cards that
 * are marked `data-script-out`.
 * @returns A function that filters again after the objects have changed.
 */
export function startFilters(main: Element): () => void {
  function applyAllFilters(): void {
    for (const stack of main.querySelectorAll(".stack")) applyFilter(stack);
  }
  main.addEventListener("input", ({ target }) => {
    const stack = target instanceof Element ? target.closest(".stack") : null;
    if (stack !== null) applyFilter(stack);
  });
  // The style sheet hides the search boxes until this attribute is set.
  document.documentElement.toggleAttribute("data-script-ready", true);
  // The browser may have restored the boxes' text after a reload.
  applyAllFilters();
  return applyAllFilters;
}

function applyFilter(stack: Element): void {
  const searchBox = stack.querySelector<HTMLInputElement>(".filter input");
  const matchCounter = stack.querySelector(".matches");
  if (searchBox === null || matchCounter === null) return;
  const words = searchBox.value
    .toLowerCase()
    .split(/\s+/)
    .filter((word) => word !== "");
  const isFiltering = words.length > 0;
  const cards = [...stack.querySelectorAll<HTMLElement>(".card")];
  const matchingCards = cards.filter((card) => {
    const text = card.dataset["text"] ?? "";
    const isMatch = words.every((word) => text.includes(word));
    card.toggleAttribute("data-script-out", !isMatch);
    return isMatch;
  });
  stack.toggleAttribute("data-script-filtering", isFiltering);
  const countLabel = isFiltering ? `${matchingCards.length} of ${cards.length}` : "";
  if (matchCounter.textContent !== countLabel) matchCounter.textContent = countLabel;
}
