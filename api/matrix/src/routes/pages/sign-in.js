// Gives the app the ticket as its login token, once the user agrees.
const ticket = new URLSearchParams(location.hash.slice(1)).get("quorate_ticket") ?? "";
const button = document.getElementById("continue");
button.addEventListener("click", () => {
  const url = new URL(button.dataset.url);
  url.searchParams.set("loginToken", ticket);
  location.replace(url);
});
