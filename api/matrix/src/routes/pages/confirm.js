// Confirms the app's session with the ticket, once the user agrees, and tells the app.
const ticket = new URLSearchParams(location.hash.slice(1)).get("quorate_ticket") ?? "";
const [button, result] = ["continue", "result"].map((id) => document.getElementById(id));
button.addEventListener("click", async () => {
  button.disabled = true;
  try {
    const response = await fetch(location.href, { method: "POST", body: JSON.stringify({ ticket }) });
    if (!response.ok) throw new Error((await response.json()).error);
    result.textContent = "Confirmed. You can go back to your app.";
    if (window.onAuthDone) window.onAuthDone();
    else window.opener?.postMessage("authDone", "*");
  } catch (error) {
    result.textContent = `That did not work: ${error.message}`;
    button.disabled = false;
  }
});
