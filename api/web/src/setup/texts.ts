import { language } from "../texts.js";

const en = {
  title: "Create the first admin",
  purpose: "This account manages the server and its users.",
  displayName: "Name that others see (optional)",
  passwordRule: (count: number) => `At least ${count} characters.`,
  shortPassword: (count: number) => `The password needs at least ${count} characters.`,
  showPassword: "Show the password",
  create: "Create admin",
  noAnswer: "The server did not answer. It is safe to try again.",
  passwordSet: (user: string) => `Your password is saved. If you leave now, sign in as “${user}”.`,

  signedIn: "You are already signed in",
  signOutFirst: (user: string) => `You are signed in as “${user}”. Sign out to use this link.`,
  stay: "Stay signed in",
  signOut: "Sign out and continue",

  incomplete: "This link is incomplete",
  copyAll: "Copy the whole link from the terminal. It may take up more than one line.",
  refused: "This link no longer works",
  whyRefused: "It has been used, has expired, or was replaced by a newer link.",
  newLink: "For a new link, run this again on the first machine:",
  orSignIn: "If you have already created the admin, sign in.",
  orSignInAs: (user: string) => `If you have already chosen a password, sign in with your user name or as “${user}”.`,

  choosePassword: "Choose a password",
  passwordPurpose: "From now on, you sign in with this name and password.",
  askForLink: "Ask an administrator for a link that sets your password. If you were sent a token, enter it here.",
  token: "Token",
  incompleteToken: "The link or token is incomplete. Copy all of it.",
  linkRefused: "This link has been used, has expired, or was replaced. Ask an administrator for a new one.",
  tokenRefused: "This token does not work for this user name. Check the name, or ask an administrator for a new link.",
  saveAndSignIn: "Save and sign in",
  passwordSaved: "Your password is saved",
  toSignIn: "Go to the sign-in",
};

const zh: typeof en = {
  title: "创建首位管理员",
  purpose: "此账号用于管理服务器及其用户。",
  displayName: "显示名称（可选）",
  passwordRule: (count) => `至少 ${count} 个字符。`,
  shortPassword: (count) => `密码至少需要 ${count} 个字符。`,
  showPassword: "显示密码",
  create: "创建管理员",
  noAnswer: "服务器没有响应，可以放心重试。",
  passwordSet: (user) => `密码已保存。如果现在离开，请用“${user}”登录。`,

  signedIn: "你已登录",
  signOutFirst: (user) => `你已用“${user}”登录。要使用此链接，请先退出登录。`,
  stay: "保持登录",
  signOut: "退出登录并继续",

  incomplete: "此链接不完整",
  copyAll: "请从终端复制完整的链接，它可能不止一行。",
  refused: "此链接已失效",
  whyRefused: "它已被使用、已过期，或已被新链接取代。",
  newLink: "要获取新链接，请在第一台机器上再次运行：",
  orSignIn: "如果已经创建了管理员，请直接登录。",
  orSignInAs: (user) => `如果已经设置了密码，请用你的用户名或“${user}”登录。`,

  choosePassword: "设置密码",
  passwordPurpose: "今后请用此用户名和密码登录。",
  askForLink: "请向管理员索取设置密码的链接。如果你收到的是令牌，请在这里输入。",
  token: "令牌",
  incompleteToken: "链接或令牌不完整，请完整复制。",
  linkRefused: "此链接已被使用、已过期或已被取代，请向管理员索取新链接。",
  tokenRefused: "此令牌对该用户名无效。请检查用户名，或向管理员索取新链接。",
  saveAndSignIn: "保存并登录",
  passwordSaved: "密码已保存",
  toSignIn: "前往登录",
};

export const setupTexts = (): typeof en => ({ en, zh })[language.value];
