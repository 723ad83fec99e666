// The first admin's choice of a company's values includes a second factor for all admins. That rule would take their
// rights away, so it waits until they have a factor. A note in their private data remembers it, in any browser.
// The page looks for the note when a factor is added, and whenever an admin opens the page.

import { type Factors, type Quorate, QuorateError } from "@quorate/client";

const path = { name: "require-admin-factor" };

export const hasFactor = ({ totp, passkeys }: Factors): boolean => totp || passkeys.length > 0;

export async function postponeFactorRule(quorate: Quorate): Promise<void> {
  await quorate.put("/v1/me/data/{name}", { path, body: { value: "true" } });
}

/** Turns the rule on if it was postponed, and the admin now has a factor. Returns whether it has done so. */
export async function applyPostponedFactorRule(quorate: Quorate): Promise<boolean> {
  try {
    await quorate.get("/v1/me/data/{name}", { path });
  } catch (error) {
    if (error instanceof QuorateError && error.code === "not_found") {
      return false;
    }
    throw error;
  }
  const { advice } = await quorate.admin.advice();
  // An admin may have turned the rule on since, or decided against it.
  const isWanted = advice.some(({ name, dismissed }) => name === "admin_second_factor" && !dismissed);
  if (isWanted) {
    if (!hasFactor(await quorate.security.factors())) {
      return false;
    }
    await quorate.admin.updatePolicy({ admin_second_factor: true });
  }
  await quorate.delete("/v1/me/data/{name}", { path });
  return isWanted;
}
