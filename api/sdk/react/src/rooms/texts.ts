export const en = {
  favourites: "Favourites",
  directRooms: "Direct messages",
  privateRoom: "Private",
  earlierMessages: "Earlier messages",
  laterMessages: "Later messages",
  adminMark: "Admin",
  guestMark: "Guest",
  statusUntil: (time: string) => `Ends: ${time}`,
};

export const zh: typeof en = {
  favourites: "收藏",
  directRooms: "私信",
  privateRoom: "私密",
  earlierMessages: "更早的消息",
  laterMessages: "之后的消息",
  adminMark: "系统管理员",
  guestMark: "访客",
  statusUntil: (time) => `至 ${time}`,
};
