const SVG_NAMESPACE = "http://www.w3.org/2000/svg";

/**
 * Draws lines to the dependencies (targets) and dependents of the object under the pointer, or else
 * of the focused one.
 * @returns a function that redraws the lines, for use after cards have moved.
 */
export function startEdgeHighlighting(main: Element): () => void {
  let hoveredCard: Element | null = null;
  let highlightedCard: Element | null = null;
  function redraw(): void {
    const focusedCard = main.querySelector(".card:has(:focus-visible)");
    const cardToHighlight =
      [hoveredCard, focusedCard].find((each) => each?.isConnected === true) ?? null;
    if (highlightedCard !== null) hideEdges();
    highlightedCard = cardToHighlight;
    if (cardToHighlight !== null) {
      drawEdges(cardToHighlight, cardToHighlight === hoveredCard ? "pointed" : "focused");
    }
  }
  function trackPointer(event: Event): void {
    const card = event.target instanceof Element ? event.target.closest(".card") : null;
    if (card === hoveredCard) return;
    hoveredCard = card;
    redraw();
  }
  main.addEventListener("pointerover", (event) => {
    if (event instanceof PointerEvent && event.pointerType === "mouse") trackPointer(event);
  });
  main.addEventListener("pointerleave", () => {
    hoveredCard = null;
    redraw();
  });
  for (const type of ["focusin", "focusout", "toggle", "change"]) {
    // Redraw in the next animation frame, because the focus moves only after the event.
    main.addEventListener(type, () => requestAnimationFrame(redraw), { capture: true });
  }
  addEventListener("resize", redraw);
  return redraw;
}

function hideEdges(): void {
  for (const name of ["data-script-edges", "data-script-edge"]) {
    for (const each of document.querySelectorAll(`[${name}]`)) each.removeAttribute(name);
  }
  for (const lines of document.querySelectorAll(".lines")) lines.remove();
}

function drawEdges(card: Element, trigger: "pointed" | "focused"): void {
  const board = card.closest(".board");
  if (board === null) return;
  const targets = targetsOf(card).flatMap((id) => document.getElementById(id) ?? []);
  const dependents = [...board.querySelectorAll(`.card[data-targets~="${card.id}"]`)];
  if (targets.length + dependents.length === 0) return;
  board.setAttribute("data-script-edges", trigger);
  card.setAttribute("data-script-edge", "self");
  for (const each of targets) each.setAttribute("data-script-edge", "target");
  for (const each of dependents) each.setAttribute("data-script-edge", "dependent");
  const lines = document.createElementNS(SVG_NAMESPACE, "svg");
  lines.setAttribute("class", "lines");
  lines.setAttribute("aria-hidden", "true");
  lines.setAttribute("width", String(board.scrollWidth));
  lines.setAttribute("height", String(board.scrollHeight));
  const pairs = [
    ...targets.map((target) => [target, card] as const),
    ...dependents.map((dependent) => [card, dependent] as const),
  ];
  for (const [from, to] of pairs) {
    const path = pathBetween(board, from, to);
    if (path !== undefined) lines.append(path);
  }
  board.append(lines);
}

function targetsOf(card: Element): readonly string[] {
  return (card.getAttribute("data-targets") ?? "").split(" ").filter((id) => id !== "");
}

/**
 * A curve from the right edge of `from` to the left edge of `to`; `undefined` if either is hidden.
 */
function pathBetween(board: Element, from: Element, to: Element): Element | undefined {
  const origin = board.getBoundingClientRect();
  const start = from.getBoundingClientRect();
  const end = to.getBoundingClientRect();
  if (start.height === 0 || end.height === 0) return undefined;
  const offsetX = board.scrollLeft - origin.left - board.clientLeft;
  const offsetY = board.scrollTop - origin.top - board.clientTop;
  // Lines attach 22 pixels below the top of each card.
  const [x1, y1] = [start.right + offsetX, start.top + offsetY + 22];
  const [x2, y2] = [end.left + offsetX, end.top + offsetY + 22];
  const bend = Math.max(18, (x2 - x1) / 2);
  const path = document.createElementNS(SVG_NAMESPACE, "path");
  path.setAttribute("d", `M${x1} ${y1}C${x1 + bend} ${y1} ${x2 - bend} ${y2} ${x2} ${y2}`);
  return path;
}
