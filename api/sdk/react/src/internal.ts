// The parts that only the chat page in api/web uses. The package does not export them.

export { NavigationContext, type Navigation } from "./context/navigation.js";
export { UiState } from "./context/state.js";
export { UiContext, createUi } from "./context/ui.js";
export { hasFiles } from "./files/attach.js";
export { Announcer } from "./messages/announcer.js";
export { ThreadBadges } from "./messages/thread-badges.js";
export { ThreadList } from "./messages/thread-list.js";
export { MEMBERS_MAX } from "./rooms/members.js";
export { Rooms } from "./rooms/room-list.js";
export { SidePanel } from "./rooms/side-panel.js";
export { en } from "./texts/en.js";
export { zh } from "./texts/zh.js";
export { Presence, RoomAvatar, UserAvatar, UserName } from "./ui/avatar.js";
export { Confirm, Dialog } from "./ui/dialog.js";
export { Icon } from "./ui/icons.js";
export { moveFocus, updateTabStop } from "./ui/list-navigation.js";
export { Observable, useStore } from "./ui/observable.js";
export { Overlays } from "./ui/overlays.js";
export { storage } from "./ui/storage.js";
export { fieldValue, isComposing } from "./ui/text-field.js";
export { isTouchDevice } from "./ui/touch.js";
