const noHover = matchMedia("(hover: none)");

/** Returns whether the device has a touch screen instead of a mouse. Its keyboard covers half of the page. */
export function isTouchDevice(): boolean {
  return noHover.matches;
}
