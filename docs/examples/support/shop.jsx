import { createRoot } from "react-dom/client";
import { SupportChat } from "./chat.jsx";

createRoot(document.getElementById("shop")).render(
  <main>
    <h1>Tea shop</h1>
    <p>This year's Longjing has arrived. Ask us if you need help to choose.</p>
    <SupportChat />
  </main>,
);
