import type { components } from "./schema.js";

type Schemas = components["schemas"];

export type Ban = Schemas["Ban"];
/** A ban without `until` lasts until it is lifted. */
export interface BanTerms {
  reason?: string;
  until?: Date;
}
/** The body of a sign-in request. `device` is a label that helps users recognize their sessions. */
export type Credentials = Schemas["SignIn"];
export type Invitation = Schemas["Invitation"];
export type Me = Schemas["Me"];
export type MembersMay = Schemas["MembersMay"];
export type Message = Schemas["Message"];
export type NewMessage = Schemas["NewMessage"];
export type NewRoom = Schemas["NewRoom"];
export type NewUser = Schemas["NewUser"];
export type Pin = Schemas["Pin"];
export type Presence = Schemas["Presence"];
export type Problem = Schemas["Problem"];
export type Reaction = Schemas["Reaction"];
export type Role = Schemas["Role"];
export type RoomChange = Schemas["RoomPatch"];
export type RoomInfo = Schemas["Room"];
export type RoomInvitation = Schemas["Invited"];
export type RoomMember = Readonly<Pick<Schemas["Member"], "user" | "role">>;
export type ScheduledMessage = Schemas["Scheduled"];
export type MessagePlace = Schemas["MessagePlace"];
export type Forwarded = Schemas["Forwarded"];
export type ForwardedMessage = Schemas["ForwardedMessage"];
export type Button = Schemas["Button"];
export type ButtonOption = Schemas["ButtonOption"];
export type Press = Schemas["Press"];
export type Reminder = Schemas["Reminder"];
export type Sent = Schemas["Sent"];
export type Session = Schemas["Session"];
export type Signal = Schemas["Signal"];
export type Summary = Schemas["Summary"];
export type ThreadInfo = Schemas["Thread"];
export type ThreadPage = Schemas["ThreadPage"];
export type User = Schemas["User"];
