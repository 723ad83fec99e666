// Generated from /openapi.json by `npm run generate`. Do not edit.

export interface paths {
    "/v1/backup": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Hold the state for a backup
         * @description The answering node holds its state as it is now, and hands it out in pieces. It gives it up when nobody has asked for a piece for ten minutes, after a day, when its disk fills up, and when it restarts: then begin again. It holds two at a time.
         */
        get: operations["beginBackup"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/backup/{backup}/{piece}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get a piece of a state that is held
         * @description Only the node that holds it has the pieces. Each may be asked for again, in any order.
         */
        get: operations["getBackupPiece"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/changes": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Read every change of the store, in order
         * @description For admins and services. Ask again with the `position` of the answer, at once if it says `more`.
         */
        get: operations["listChanges"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/cluster": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Show the cluster as this node sees it
         * @description It answers without a quorum.
         */
        get: operations["getCluster"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/cluster/nodes": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Begin to add or replace a node
         * @description Its progress is in `GET /v1/cluster`.
         */
        post: operations["addNode"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/cluster/nodes/{id}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        post?: never;
        /** Remove a node */
        delete: operations["removeNode"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/cluster/snapshot": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /** Begin a snapshot of the asked node */
        post: operations["takeSnapshot"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/cluster/transfer": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Hand leadership over
         * @description To the voter `to`, else to the one whose log is furthest. It answers when that one leads.
         */
        post: operations["transferLeadership"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/cluster/verify": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Compare the states of all nodes
         * @description Each node hashes its whole state after one entry of the log: give it the time that takes.
         */
        get: operations["verifyCluster"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/consumers": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /** List the consumer groups */
        get: operations["listGroups"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/consumers/{group}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /** Read a group's settings and progress */
        get: operations["getGroup"];
        /**
         * Make a group, or replace its settings
         * @description For admins and services. `position` moves an existing group and drops what is pending.
         */
        put: operations["putGroup"];
        post?: never;
        /** Delete a group */
        delete: operations["deleteGroup"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/consumers/{group}/ack": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Acknowledge deliveries
         * @description Safe to repeat. Deliveries that are no longer out are ignored.
         */
        post: operations["ack"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/consumers/{group}/dead": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /** List what failed too often */
        get: operations["listDeadLetters"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/consumers/{group}/dead/requeue": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Deliver dead letters again
         * @description Without `positions`, the oldest 1,000, as far as the group has room for them.
         */
        post: operations["requeue"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/consumers/{group}/nack": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Give deliveries back
         * @description Safe to repeat. The later deliveries of their rooms go back too.
         */
        post: operations["nack"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/consumers/{group}/next": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Take the next changes of a group
         * @description A repetition with the same `Idempotency-Key` gets the same deliveries while they are out.
         */
        post: operations["nextDeliveries"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/direct/{user}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        /**
         * Open the direct room with somebody
         * @description It is made if there is none: 201.
         */
        put: operations["openDirect"];
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/elections/{election}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /** Show who leads, and who is next */
        get: operations["getElection"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/elections/{election}/candidates/{id}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        /**
         * Become a candidate, or stay one
         * @description The candidate that came first leads. Repeat the request every third of `ttl_ms`. A write with `If-Lock: ELECTION;token=N` is applied only while that token leads.
         */
        put: operations["putCandidate"];
        post?: never;
        /** Withdraw a candidate */
        delete: operations["deleteCandidate"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/elections/{election}/stream": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Follow an election
         * @description Server-Sent Events: the present state at once, and again after each change. States in between may be left out. A comment every 10 s says that the last event is still true.
         */
        get: operations["streamElection"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/files": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Upload a file
         * @description The body is the file. It is removed when no message and no avatar has named it for a day.
         */
        post: operations["uploadFile"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/files/{file}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Read a file, a part of it, or a smaller picture
         * @description For its sender, for readers of a message that names it, and for all if it is an avatar.
         */
        get: operations["getFile"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/files/{file}/link": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Make a link that needs no token
         * @description Good on every node for 15 minutes, as long as the caller may read the file.
         */
        post: operations["linkFile"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/hooks": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /** List the hooks that the caller may manage */
        get: operations["listHooks"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/hooks/{hook}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /** Read a hook's settings and progress */
        get: operations["getHook"];
        /**
         * Have changes posted to a URL
         * @description For admins and services, and for an owner with `room`. It resumes a paused hook, and keeps its secret.
         */
        put: operations["putHook"];
        post?: never;
        /** Delete a hook */
        delete: operations["deleteHook"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/hooks/{hook}/deliveries": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /** List a hook's deliveries */
        get: operations["listHookDeliveries"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/hooks/{hook}/deliveries/{id}/retry": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Send a change again
         * @description A delivery that is still pending stops waiting for its next attempt.
         */
        post: operations["retryHookDelivery"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/locks": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /** List the locks */
        get: operations["listLocks"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/locks/{lock}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /** Show who holds a lock, and who waits for it */
        get: operations["getLock"];
        /**
         * Take a lock, or wait for it
         * @description Who waits is served first come, first served; `wait_ms` is added to the request's time. `expires_in_ms` is to be counted from before the request was sent. A write with `If-Lock: NAME;token=N` is applied only while the lock is held with that token.
         */
        put: operations["acquireLock"];
        post?: never;
        /** Give a lock back, or break it */
        delete: operations["releaseLock"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/locks/{lock}/renew": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /** Hold a lock for longer */
        post: operations["renewLock"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/locks/{lock}/stream": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Follow a lock
         * @description Server-Sent Events: the present state at once, and again after each change. States in between may be left out. A comment every 10 s says that the last event is still true.
         */
        get: operations["streamLock"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/me": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Say who asks
         * @description Whom a token, or `X-Quorate-User`, stands for; `root` for the administrator.
         */
        get: operations["getMe"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/me/blocked": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /** List whom the caller has blocked */
        get: operations["listBlocked"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/me/blocked/{user}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        /**
         * Block a user
         * @description He can neither write to the caller directly, nor invite or mention him.
         */
        put: operations["block"];
        post?: never;
        /** Block a user no longer */
        delete: operations["unblock"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/me/data": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /** List what the caller keeps */
        get: operations["listData"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/me/data/{name}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /** Read what the caller keeps under a key */
        get: operations["getData"];
        /**
         * Keep something for the caller
         * @description Any JSON but null, up to 64 KiB; 100 keys and 1 MiB a user. Nobody else reads it.
         */
        put: operations["putData"];
        post?: never;
        /** Delete what the caller keeps under a key */
        delete: operations["deleteData"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/me/devices": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /** List where the caller is notified */
        get: operations["listDevices"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/me/devices/{device}/push": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        /**
         * Have notifications sent to a device
         * @description Give `url` or `web_push`. A user has up to 20 devices; each goes with the session that registered it.
         */
        put: operations["putDevice"];
        post?: never;
        /** Stop notifications to a device */
        delete: operations["deleteDevice"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/me/invitations": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /** List where the caller is invited */
        get: operations["listInvitations"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/me/notifications": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /** Read what the caller is notified of */
        get: operations["getNotifications"];
        /** Choose what the caller is notified of */
        put: operations["putNotifications"];
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/overview": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List the caller's rooms, the most recently active first
         * @description With the last message of each. The feed goes on from `position`, which all pages have alike.
         */
        get: operations["getOverview"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/presence": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /** Show who is there */
        get: operations["getPresence"];
        /**
         * Say whether the caller is there
         * @description Whoever follows a feed is online by himself. What is said here ends with his last feed.
         */
        put: operations["putPresence"];
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/push/key": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /** Read the key that browsers subscribe with */
        get: operations["getPushKey"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/receipts": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        /**
         * Say how far the caller has read his rooms
         * @description Up to 500 at once. Those that he is no member of are left out.
         */
        put: operations["putReceipts"];
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/records/{collection}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List a collection
         * @description By key. A page is one consistent state.
         */
        get: operations["listRecords"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/records/{collection}/{key}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /** Read a record */
        get: operations["getRecord"];
        /**
         * Make a record, or replace it
         * @description For admins and services. Every write has a new revision, also one of the same value.
         */
        put: operations["putRecord"];
        post?: never;
        /** Delete a record */
        delete: operations["deleteRecord"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/reports": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List what is reported and not dealt with yet
         * @description Oldest first. For admins.
         */
        get: operations["listReports"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/reports/{report}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        post?: never;
        /** Close a report that is dealt with */
        delete: operations["closeReport"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/rooms": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List the caller's rooms
         * @description Root gets all rooms.
         */
        get: operations["listRooms"];
        put?: never;
        /**
         * Create a room
         * @description The creator is its owner, except root, who is never a member.
         */
        post: operations["createRoom"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/rooms/{room}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /** Show a room */
        get: operations["getRoom"];
        put?: never;
        post?: never;
        /** Delete a room with its messages */
        delete: operations["deleteRoom"];
        options?: never;
        head?: never;
        /** Change a room */
        patch: operations["updateRoom"];
        trace?: never;
    };
    "/v1/rooms/{room}/bans": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /** List who is banned from a room */
        get: operations["listBans"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/rooms/{room}/bans/{user}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        /**
         * Ban somebody from a room
         * @description By owners and moderators, against strangers and plain members. He may neither read nor write there, also if the room is public.
         */
        put: operations["ban"];
        post?: never;
        /** Lift a ban */
        delete: operations["unban"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/rooms/{room}/incoming": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /** List the incoming hooks of a room */
        get: operations["listIncoming"];
        put?: never;
        /**
         * Make a secret URL that posts to the room
         * @description For owners, admins and services. The URL is shown only once. The same name again replaces it.
         */
        post: operations["createIncoming"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/rooms/{room}/incoming/{name}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        post?: never;
        /** Delete an incoming hook */
        delete: operations["deleteIncoming"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/rooms/{room}/invitations": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /** List who is invited to a room */
        get: operations["listInvited"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/rooms/{room}/invitations/{user}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        /**
         * Invite somebody to a room
         * @description He comes in with `putMember`, or declines with `uninvite`. For those who may add members.
         */
        put: operations["invite"];
        post?: never;
        /** Take an invitation back, or decline it */
        delete: operations["uninvite"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/rooms/{room}/members": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /** List the members of a room */
        get: operations["listMembers"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/rooms/{room}/members/{user}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        /**
         * Add a member, or change the role of one
         * @description Without a role a new member is `member`, and another one stays what he is.
         */
        put: operations["putMember"];
        post?: never;
        /** Remove a member, or leave */
        delete: operations["removeMember"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/rooms/{room}/messages": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Read a page of the history
         * @description Oldest first. Without a position it is the newest page; with two it is a 400.
         */
        get: operations["listMessages"];
        put?: never;
        /**
         * Send a message
         * @description With a `client_id` it may be repeated safely for as long as the message lives.
         */
        post: operations["sendMessage"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/rooms/{room}/messages/batch": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Send up to 1000 messages, all or none
         * @description `sender` and `sent_at` are for root and admins, for imports; the sender must exist.
         */
        post: operations["sendBatch"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/rooms/{room}/messages/{seq}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /** Show a message */
        get: operations["getMessage"];
        put?: never;
        post?: never;
        /**
         * Take a message's content away
         * @description By its sender, the room's owners and moderators, root and admins. The seq stays, the texts go.
         */
        delete: operations["redactMessage"];
        options?: never;
        head?: never;
        /**
         * Give a message another text
         * @description By its sender, root and admins. The earlier text stays readable among the revisions.
         */
        patch: operations["editMessage"];
        trace?: never;
    };
    "/v1/rooms/{room}/messages/{seq}/pin": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        /**
         * Pin a message
         * @description By the room's owners and moderators. A message that is redacted is pinned no longer.
         */
        put: operations["pinMessage"];
        post?: never;
        /** Unpin a message */
        delete: operations["unpinMessage"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/rooms/{room}/messages/{seq}/reactions": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /** Read the reactions to a message, and who reacted */
        get: operations["listReactions"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/rooms/{room}/messages/{seq}/reactions/{key}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        /**
         * React to a message
         * @description A message takes 100 different reactions. The answer is the same if the reaction is there already.
         */
        put: operations["react"];
        post?: never;
        /** Take back a reaction */
        delete: operations["unreact"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/rooms/{room}/messages/{seq}/reports": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /** Report a message to the admins */
        post: operations["reportMessage"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/rooms/{room}/messages/{seq}/revisions": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /** Read a message's earlier texts */
        get: operations["listRevisions"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/rooms/{room}/messages/{seq}/status": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /** Show how many have got and read a message */
        get: operations["getMessageStatus"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/rooms/{room}/pins": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Read the pinned messages of a room
         * @description At most 100, the oldest message first.
         */
        get: operations["listPins"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/rooms/{room}/receipts": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /** List how far the members of a room have read */
        get: operations["listReceipts"];
        /**
         * Say how far the caller has read a room
         * @description `read` and `delivered` are seqs, and never go back. Sending a message says it too. The answer comes within a second, when receipts of several people are written at once.
         */
        put: operations["putReceipt"];
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/rooms/{room}/redactions": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /** Show how far such redactions are */
        get: operations["listRedactions"];
        put?: never;
        /**
         * Redact everything that one person has said in a room
         * @description It goes on by itself, also after a failover; `listRedactions` says how far it is.
         */
        post: operations["redactAllOf"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/rooms/{room}/settings": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        /** Change the caller's settings of a room */
        put: operations["putRoomSettings"];
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/rooms/{room}/stream": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Follow a room
         * @description Server-Sent Events. With `after` the messages behind that seq come first; with `Last-Event-ID` the stream goes on behind that event, on any node; with neither it begins now. A stream that says where it begins needs no leader.
         */
        get: operations["streamRoom"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/rooms/{room}/threads": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List the threads of a room
         * @description Those with the newest answers first.
         */
        get: operations["listThreads"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/rooms/{room}/threads/{seq}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Read a thread
         * @description The message with this seq, and its answers, oldest first.
         */
        get: operations["getThread"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/rooms/{room}/threads/{seq}/read": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        /**
         * Say how far the caller has read a thread
         * @description It never goes back.
         */
        put: operations["readThread"];
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/rooms/{room}/typing": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        /**
         * Tell the room that the caller is typing
         * @description It lasts 6 s: say it again every 3. In rooms of up to 1000 members.
         */
        put: operations["putTyping"];
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/search": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Search messages
         * @description In the rooms that the caller is a member of; for root, in all. 409 on a node with `--search off`.
         */
        get: operations["search"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/services": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /** List the services */
        get: operations["listServices"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/services/{service}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Find the instances of a service
         * @description An unknown service has none. A heartbeat is no change.
         */
        get: operations["getService"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/services/{service}/{instance}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        /**
         * Register an instance, or say that it lives
         * @description For admins and services. Repeat the request every third of `ttl_ms`.
         */
        put: operations["putInstance"];
        post?: never;
        /** Remove an instance */
        delete: operations["deleteInstance"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/sessions": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List the caller's sessions
         * @description The oldest first; without their tokens.
         */
        get: operations["listSessions"];
        put?: never;
        /**
         * Sign in
         * @description With a password, or with a token (JWT) of another system that the nodes know. The answer's token says who asks, on every node, until the session ends. It is not told again. A JWT that comes with a session's token lets that session last longer.
         */
        post: operations["signIn"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/sessions/current": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        post?: never;
        /** End the session that the request is made with */
        delete: operations["signOut"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/sessions/{session}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        post?: never;
        /**
         * End one of the caller's sessions
         * @description Its token is refused from then on, and its open streams end.
         */
        delete: operations["endSession"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/stream": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Follow everything that concerns the caller
         * @description Server-Sent Events of all his rooms in one order, over one connection. `Last-Event-ID` wins over `position`.
         */
        get: operations["streamAll"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/sync": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Ask for everything that concerns the caller
         * @description The same events by long poll. Ask again with the `position` of the answer.
         */
        get: operations["sync"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/txn": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Apply several writes, all or none
         * @description For admins and services. If all conditions hold, `then` runs, otherwise `else`. An operation is one of those with `x-quorate-in-transactions`, without a password and without a wait. If one is refused, the answer is its error, and `detail` begins with its place, such as `then[0]`. Each operation of the longer branch counts as a request.
         */
        post: operations["transact"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/unread": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Count all that is unread for the caller
         * @description In all rooms together: the number on an icon.
         */
        get: operations["getUnread"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/users": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /** List the users, or find some */
        get: operations["listUsers"];
        put?: never;
        /**
         * Create a user
         * @description For root and admins; with `--sign-up open` also for whoever sends no token, but a password. A password is hashed before anything is written.
         */
        post: operations["createUser"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/users/{user}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /** Show a user */
        get: operations["getUser"];
        put?: never;
        post?: never;
        /**
         * Delete a user
         * @description His memberships end; his messages stay. The last owner of a room cannot go.
         */
        delete: operations["deleteUser"];
        options?: never;
        head?: never;
        /**
         * Change a user
         * @description Only admins and root give a `role`. A user with another name is found by both.
         */
        patch: operations["updateUser"];
        trace?: never;
    };
    "/v1/users/{user}/identities": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List by whom a user can be signed in
         * @description For the user, admins and root.
         */
        get: operations["listIdentities"];
        put?: never;
        /**
         * Let another system sign a user in
         * @description A user sends a token of that system. Admins and root may name the issuer and the subject instead.
         */
        post: operations["addIdentity"];
        /**
         * Let another system sign a user in no longer
         * @description His sessions go on.
         */
        delete: operations["removeIdentity"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/users/{user}/password": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        /**
         * Set a new password with a token for it
         * @description Without signing in. All sessions of the user end.
         */
        put: operations["setPassword"];
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/users/{user}/password-reset": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Let a user set a new password
         * @description For admins and root. The token is good once, for a day, or until another is asked for.
         */
        post: operations["allowPassword"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/users/{user}/sessions": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Sign a user in without a password
         * @description For admins and root: the back end of an app, which knows its users.
         */
        post: operations["openSession"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/ws": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Send many messages, and follow the feed, over one WebSocket
         * @description RFC 6455 over HTTP/1.1; frames are JSON objects in text frames, `x-quorate-frames` says which. Many requests may be in flight; each is answered under the `id` that the client gave it, in any order, by the same rules and with the same problems as over HTTP. A page in a browser offers the subprotocols `quorate.v1` and `bearer.TOKEN`.
         */
        get: operations["openSocket"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
}
export type webhooks = Record<string, never>;
export interface components {
    schemas: {
        Acknowledge: {
            ids: components["schemas"]["DeliveryId"][];
        };
        /** @description Who wants a lock, for how long, and how long he waits for it. */
        AcquireLock: {
            /** @description Any JSON value but null, at most 4 KiB: what a holder says of himself. */
            data?: components["schemas"]["LockData"];
            mode?: components["schemas"]["LockModeAsked"];
            /** @description A label for people, 1 to 128 bytes. */
            owner: components["schemas"]["LockOwner"];
            /** @description 100 to 3,600,000, counted from the grant. */
            ttl_ms: components["schemas"]["LockTtl"];
            /** @description 0 to 3,600,000; absent or 0: now or never. */
            wait_ms?: components["schemas"]["LockWait"];
        };
        /** @description All that is unread, in all rooms together. */
        AllUnread: {
            /** @description Unread messages that mention the caller, in all rooms. */
            mentions: number;
            /** @description Rooms with unread messages, but for muted ones. */
            rooms: number;
            /** @description Unread messages in these rooms. */
            unread: number;
        };
        AllUsers: {
            /** @description `true`. */
            all: boolean;
            rev: components["schemas"]["Rev"];
        };
        /** @description Any JSON. */
        AnyValue: unknown;
        /**
         * @description After so many failures a change becomes a dead letter.
         * @default 10
         * @example 10
         */
        AttemptsMax: number;
        /**
         * @description An object of the caller's own: at most 16 KiB as compact JSON (64 KiB for those of a message), 64 levels deep.
         * @example {
         *       "topic": "greetings"
         *     }
         */
        Attributes: {
            [key: string]: components["schemas"]["AnyValue"];
        };
        /**
         * @description A picture: its `https://` address, or a file's id.
         * @example https://example.org/alice.png
         */
        Avatar: string;
        /** @description A state that a node holds for a while. Its files, one after the other, are cut into pieces. */
        Backup: {
            /** @description Names it where its pieces are asked for. */
            backup: string;
            bytes: number;
            cluster_id: string;
            files: components["schemas"]["BackupFile"][];
            /** @description The node that holds it: no other has its pieces. */
            node: number;
            /** @description The size of each piece but the last one. */
            piece_bytes: number;
            /** @description Pieces are counted from 1. */
            pieces: number;
            /** @description Everything up to here is in it. */
            position: string;
            taken_at: string;
            /** @description The cluster version. */
            version: number;
        };
        BackupFile: {
            bytes: number;
            name: string;
        };
        Ban: {
            at: components["schemas"]["Time"];
            /** @description Who has banned him. */
            by: string;
            reason?: string;
            until?: components["schemas"]["Time"];
            user: components["schemas"]["Name"];
        };
        BanList: {
            bans: components["schemas"]["Ban"][];
            next_cursor?: string;
        };
        Batch: {
            messages: components["schemas"]["BatchMessage"][];
        };
        /** @description One of a batch. `sender` and `sent_at` are for imports, by root and admins. */
        BatchMessage: {
            attributes?: components["schemas"]["Attributes"];
            client_id?: components["schemas"]["ClientId"];
            /** @description Ids of files that the sender may read. */
            files?: components["schemas"]["FileId"][];
            kind?: components["schemas"]["Kind"];
            mentions?: components["schemas"]["Mentions"];
            reply_to?: components["schemas"]["MessageSeq"];
            sender?: components["schemas"]["Name"];
            sent_at?: components["schemas"]["GivenTime"];
            text: components["schemas"]["Text"];
            /** @description The message that it answers in a thread of its own. */
            thread?: components["schemas"]["MessageSeq"];
        };
        /** @description Somebody whom the caller has blocked. */
        Blocked: {
            at: components["schemas"]["Time"];
            user: components["schemas"]["Name"];
        };
        /** @description The caller has blocked somebody, or no longer. */
        BlockedEvent: {
            blocked: boolean;
            rev: components["schemas"]["Rev"];
            user: components["schemas"]["Name"];
        };
        BlockedList: {
            blocked: components["schemas"]["Blocked"][];
        };
        /** @description One change of the store, with the present content of what changed. */
        BusChange: {
            data: unknown;
            /** @description For example `message`. Later versions may add events. */
            event: string;
            /** @description The content no longer exists, and `data` is `{}`. */
            gone?: boolean;
            position: components["schemas"]["Position"];
            /** @description Absent for changes outside rooms. */
            room?: components["schemas"]["Name"];
        };
        /**
         * @description Why, for people: 1 to 1024 bytes without control characters.
         * @example the mail server is down
         */
        BusReason: string;
        Candidate: {
            data?: components["schemas"]["LockData"];
            /** @description Counted from before the request was sent. */
            expires_in_ms: number;
            id: components["schemas"]["Name"];
        };
        /** @description A change of the membership. */
        Change: {
            /** @description In words: what it waits for, how far it is, or why it failed. */
            detail: string;
            kind: components["schemas"]["ChangeKind"];
            node: number;
            replaces?: number;
            step: components["schemas"]["ChangeStep"];
        };
        /**
         * @description Events of changes.
         * @example [
         *       "message",
         *       "record"
         *     ]
         */
        ChangeEvents: ("message" | "edit" | "redact" | "reaction" | "pin" | "member" | "room" | "room_deleted" | "receipt" | "user" | "account" | "report" | "files" | "record" | "lock" | "election" | "service")[];
        /** @enum {string} */
        ChangeKind: "add" | "replace" | "remove";
        ChangePage: {
            changes: components["schemas"]["BusChange"][];
            /** @description More has happened already. */
            more: boolean;
            /** @description The next request goes on from here. */
            position: components["schemas"]["Position"];
        };
        /** @enum {string} */
        ChangeStep: "contacting" | "catching_up" | "promoting" | "done" | "failed";
        /**
         * Format: quorate-client-id
         * @description The sender's own id of a message, 1 to 128 bytes: it makes sending safe to repeat.
         * @example c-17
         */
        ClientId: string;
        /**
         * Format: quorate-client-url
         * @description `http://host:port`, or `https://host:port` from cluster version 4 on
         * @example http://127.0.0.1:7104
         */
        ClientUrl: string;
        Cluster: {
            /** @description Changes of the membership under way, and those that have lately ended. */
            changes: components["schemas"]["Change"][];
            cluster_id: string;
            /** @description How many more voters may fail. Only those count that answer and are current. */
            failures_tolerated: number;
            /** @description Absent while no leader is known. */
            leader?: number;
            nodes: components["schemas"]["ClusterNode"][];
            term: number;
            version: number;
        };
        ClusterNode: {
            applied: number;
            client_url: string;
            id: number;
            lag: number;
            last_log: number;
            peer_addr: string;
            /** @description Why the node does not count for `failures_tolerated`, if it has said so: it is behind, or it is refused. */
            problem?: string;
            /** @description `voter` or `learner`. */
            role: string;
            /** @description `leader`, `follower`, `candidate` or `unreachable`. */
            state: string;
        };
        Data: {
            key: components["schemas"]["Name"];
            rev: components["schemas"]["Rev"];
            value: unknown;
        };
        /** @description The caller changed a value of `/v1/me/data`. */
        DataEvent: {
            key: string;
            rev: components["schemas"]["Rev"];
        };
        DataKey: {
            bytes: number;
            key: components["schemas"]["Name"];
            rev: components["schemas"]["Rev"];
        };
        DataList: {
            keys: components["schemas"]["DataKey"][];
        };
        /** @description A change that has failed too often. */
        DeadLetter: {
            attempts: number;
            data: unknown;
            /** @description For example `message`. Later versions may add events. */
            event: string;
            /** @description The content no longer exists, and `data` is `{}`. */
            gone?: boolean;
            position: components["schemas"]["Position"];
            /** @description Of the last failure. */
            reason?: string;
            /** @description Absent for changes outside rooms. */
            room?: components["schemas"]["Name"];
        };
        DeadList: {
            dead: components["schemas"]["DeadLetter"][];
            next_cursor?: string;
        };
        Deliveries: {
            /** @description In order within each room. */
            deliveries: components["schemas"]["Delivery"][];
            lost?: components["schemas"]["Lost"];
        };
        /**
         * @description The most deliveries of one answer.
         * @default 100
         * @example 100
         */
        DeliveriesMax: number;
        /** @description A change that one member has until it acknowledges it, gives it back, or its time is over. */
        Delivery: {
            /** @description From 1. */
            attempt: number;
            data: unknown;
            /** @description For example `message`. Later versions may add events. */
            event: string;
            /** @description The content no longer exists, and `data` is `{}`. */
            gone?: boolean;
            /** @description New with each attempt. */
            id: components["schemas"]["DeliveryId"];
            position: components["schemas"]["Position"];
            /** @description Absent for changes outside rooms. */
            room?: components["schemas"]["Name"];
        };
        /**
         * @description The `id` of a delivery.
         * @example 12-1
         */
        DeliveryId: string;
        /**
         * Format: quorate-device
         * @description What a session is for: a label of 1 to 128 bytes without control characters.
         * @example phone
         */
        Device: string;
        /** @enum {string} */
        DeviceKind: "web_hook" | "web_push";
        DeviceList: {
            devices: components["schemas"]["PushDevice"][];
        };
        /**
         * Format: quorate-display-name
         * @description Up to 256 bytes without control characters.
         * @example Alice L.
         */
        DisplayName: string;
        /** @description The `edit` event of a stream. */
        Edited: {
            /** @description When the message was last edited. */
            edited_at?: string;
            /** @description Whom the message mentions now. */
            mentions?: components["schemas"]["Mentions"];
            /** @description Of this edit; the message may have been edited again since. */
            rev: number;
            room: string;
            seq: number;
            /** @description The message's text when the event is delivered; absent if it was redacted since. */
            text?: string;
        };
        Election: {
            /** @description In the order in which they came, so the leader is first. */
            candidates: components["schemas"]["Candidate"][];
            election: components["schemas"]["Name"];
            /** @description Absent if there is no candidate. */
            leader?: components["schemas"]["ElectionLeader"];
            rev: components["schemas"]["Rev"];
        };
        /** @description The events of `GET /v1/elections/{election}/stream`. A property has the name of an event, and the schema of its `data`. */
        ElectionEvents: {
            election: components["schemas"]["Election"];
        };
        ElectionLeader: {
            data?: components["schemas"]["LockData"];
            id: components["schemas"]["Name"];
            /** @description For `If-Lock`. Each new leader has a larger one. */
            token: components["schemas"]["Token"];
        };
        /**
         * Format: quorate-email
         * @description Up to 254 bytes: something on both sides of an `@`, without white space.
         * @example alice@example.org
         */
        Email: string;
        ExcerptPart: {
            /** @description It is what was searched for. */
            match: boolean;
            /** @description Plain text, never markup. */
            text: string;
        };
        /** @description Something that concerns the caller. */
        FeedEvent: {
            data: unknown;
            /** @description For example `message`. */
            event: string;
            /** @description Whoever has seen it goes on here. */
            position: string;
        };
        /**
         * @description The events of `GET /v1/stream`, of `GET /v1/sync`, and of a socket that follows. A property has the name of an event,
         *     and the schema of its `data`.
         */
        FeedEvents: {
            blocked: components["schemas"]["BlockedEvent"];
            bookmark: components["schemas"]["FeedPlace"];
            data: components["schemas"]["DataEvent"];
            edit: components["schemas"]["Edited"];
            expired: components["schemas"]["FeedExpired"];
            invitation: components["schemas"]["InvitationEvent"];
            left: components["schemas"]["RoomPlace"];
            member: components["schemas"]["MemberEvent"];
            message: components["schemas"]["Message"];
            pin: components["schemas"]["PinEvent"];
            presence: components["schemas"]["Presence"];
            reaction: components["schemas"]["ReactionEvent"];
            read: components["schemas"]["ReadEvent"];
            receipt: components["schemas"]["ReceiptEvent"];
            redact: components["schemas"]["Redacted"];
            room: components["schemas"]["RoomEvent"];
            session: components["schemas"]["SessionEvent"];
            slow_consumer: components["schemas"]["FeedPlace"];
            typing: components["schemas"]["TypingEvent"];
            user: components["schemas"]["UserEvent"];
        };
        /** @description The position is no longer kept: begin again with the overview. */
        FeedExpired: {
            oldest: string;
            rev: components["schemas"]["Rev"];
        };
        /** @description Up to which change the reader has been told. */
        FeedPlace: {
            rev: components["schemas"]["Rev"];
        };
        /** @description An upload. It never changes. */
        File: {
            bytes: number;
            /** @description SHA-256 of the bytes, in lower-case hex. */
            digest: string;
            height?: number;
            id: components["schemas"]["FileId"];
            name?: string;
            /** @description The media type, as the node tells it from the first bytes. */
            type: string;
            /** @description Of a picture as it is shown, in pixels. */
            width?: number;
        };
        /**
         * @description What an upload was given as its `id`.
         * @example 3f2a9c0b7d4e41f68a5b6c7d8e9f0a1b
         */
        FileId: string;
        /** @description Whoever has it may read the file for some minutes, without a token. */
        FileLink: {
            expires_at: components["schemas"]["Time"];
            /** @description A path with a query, good on every node. */
            url: string;
        };
        /** @description Follows everything that concerns the caller, as `GET /v1/stream` does. Another one takes the place of the first. */
        Follow: {
            id: components["schemas"]["FrameId"];
            /** @description Behind it; from now on without it. */
            position?: components["schemas"]["Position"];
            /** @description Up to 500 users whose `presence` events are to come too. */
            presence?: components["schemas"]["Name"][];
            type: components["schemas"]["FollowType"];
        };
        /** @enum {string} */
        FollowType: "follow";
        /**
         * @description The client's own id of a frame, 1 to 128 visible ASCII characters: it comes back with the answer.
         * @example 17
         */
        FrameId: string;
        /**
         * @description As the header `Idempotency-Key`: 1 to 128 visible ASCII characters.
         * @example order-17
         */
        FrameKey: string;
        /**
         * Format: quorate-time
         * @description A time since 1970 as RFC 3339 writes it, with any offset.
         * @example 2026-01-31T12:00:00Z
         */
        GivenTime: string;
        /** @description How far a group or a hook has come. */
        Group: {
            acked: number;
            attempts_max: components["schemas"]["AttemptsMax"];
            /** @description Revisions of the store after `position`. */
            behind: number;
            /** @description Dead letters that are kept. */
            dead: number;
            delivered: number;
            /** @description Dead letters that were dropped because there were too many. */
            dropped: number;
            events?: string[];
            group: components["schemas"]["Name"];
            /** @description The last changes that were no longer kept when their turn came. */
            lost?: components["schemas"]["Lost"];
            pending: number;
            /** @description All changes up to here are done. */
            position: components["schemas"]["Position"];
            redelivered: number;
            rev: components["schemas"]["Rev"];
            room?: components["schemas"]["Name"];
            visibility_ms: components["schemas"]["Visibility"];
        };
        GroupList: {
            consumers: components["schemas"]["Group"][];
            next_cursor?: string;
        };
        /**
         * @description Milliseconds after which a candidate or an instance is removed, unless it repeats the request.
         * @example 10000
         */
        HeartbeatTtl: number;
        /** @description A lock that the caller holds. */
        HeldLock: {
            /** @description Counted from before the request was sent; 0: it may be lost already. */
            expires_in_ms: number;
            lock: string;
            mode: components["schemas"]["LockMode"];
            owner: string;
            /** @description The fencing token: it grows with every grant. */
            token: number;
        };
        /** @description The first frame of a node. */
        Hello: {
            /** @description Bytes of a frame. */
            frame_bytes_max: number;
            /** @description Requests at work on this socket. With so many the node reads no further until one is answered. */
            in_flight_max: number;
            /** @description The leader as this node knows it. */
            leader?: number;
            node: number;
            /** @description The node pings after so long a silence, and gives the socket up after another. */
            ping_interval_ms: number;
            term: number;
        };
        /** @description How far a group or a hook has come. */
        Hook: {
            acked: number;
            /** @description Revisions of the store after `position`. */
            behind: number;
            /** @description Dead letters that are kept. */
            dead: number;
            delivered: number;
            /** @description Dead letters that were dropped because there were too many. */
            dropped: number;
            events?: string[];
            hook: components["schemas"]["Name"];
            /** @description The last changes that were no longer kept when their turn came. */
            lost?: components["schemas"]["Lost"];
            /** @description Why nothing is sent. `PUT` resumes the hook. */
            paused?: string;
            pending: number;
            /** @description All changes up to here are done. */
            position: components["schemas"]["Position"];
            redelivered: number;
            rev: components["schemas"]["Rev"];
            room?: components["schemas"]["Name"];
            url: string;
        };
        HookDelivery: {
            attempts: number;
            event: string;
            /** @description The position of the change. */
            id: components["schemas"]["Position"];
            /** @description Of the last failure. */
            reason?: string;
            state: components["schemas"]["HookDeliveryState"];
        };
        HookDeliveryList: {
            deliveries: components["schemas"]["HookDelivery"][];
            next_cursor?: string;
        };
        /** @enum {string} */
        HookDeliveryState: "pending" | "failed" | "delivered";
        HookList: {
            hooks: components["schemas"]["Hook"][];
            next_cursor?: string;
        };
        /**
         * @description An `http://` or `https://` address that is public, or that the nodes allow.
         * @example https://crm.example.com/chat
         */
        HookUrl: string;
        /** @description The answer to `PUT`. */
        HookWithSecret: {
            acked: number;
            /** @description Revisions of the store after `position`. */
            behind: number;
            /** @description Dead letters that are kept. */
            dead: number;
            delivered: number;
            /** @description Dead letters that were dropped because there were too many. */
            dropped: number;
            events?: string[];
            hook: components["schemas"]["Name"];
            /** @description The last changes that were no longer kept when their turn came. */
            lost?: components["schemas"]["Lost"];
            /** @description Why nothing is sent. `PUT` resumes the hook. */
            paused?: string;
            pending: number;
            /** @description All changes up to here are done. */
            position: components["schemas"]["Position"];
            redelivered: number;
            rev: components["schemas"]["Rev"];
            room?: components["schemas"]["Name"];
            /** @description `whsec_` and the key in base64, as Standard Webhooks writes it. */
            secret: string;
            url: string;
        };
        /** @description Who a user is to another system. */
        Identity: {
            /** @description The claim `iss` of its tokens. */
            issuer: components["schemas"]["Issuer"];
            /** @description The claim `sub`. */
            subject: components["schemas"]["Subject"];
        };
        IdentityList: {
            identities: components["schemas"]["Identity"][];
        };
        IdentityProof: {
            jwt: components["schemas"]["Jwt"];
        };
        Incoming: {
            name: components["schemas"]["Name"];
            /** @description Absent if the user was deleted. */
            sender?: components["schemas"]["Name"];
        };
        IncomingList: {
            incoming: components["schemas"]["Incoming"][];
        };
        /** @description A new incoming hook. Its URL is shown only this once. */
        IncomingWithUrl: {
            name: components["schemas"]["Name"];
            sender: components["schemas"]["Name"];
            /** @description Whoever knows it can post to the room. */
            url: string;
        };
        Instance: {
            address: components["schemas"]["InstanceAddress"];
            attributes?: components["schemas"]["Attributes"];
            health: components["schemas"]["InstanceHealth"];
            instance: components["schemas"]["Name"];
            rev: components["schemas"]["Rev"];
        };
        /**
         * @description `host:port`
         * @example 10.0.0.5:8080
         */
        InstanceAddress: string;
        /**
         * @description What an instance says of itself. All but `critical` are healthy.
         * @enum {string}
         */
        InstanceHealth: "passing" | "warning" | "critical";
        /** @description A room that the caller may come into. */
        Invitation: {
            at: components["schemas"]["Time"];
            /** @description Who has invited him. */
            by: string;
            kind: components["schemas"]["RoomKind"];
            room: components["schemas"]["Name"];
            title?: components["schemas"]["Title"];
        };
        InvitationEvent: {
            /** @description `false`: the caller may not join any more. */
            invited: boolean;
            rev: components["schemas"]["Rev"];
            room: components["schemas"]["Name"];
        };
        InvitationList: {
            invitations: components["schemas"]["Invitation"][];
        };
        /** @description Somebody who may come into a room. */
        Invited: {
            at: components["schemas"]["Time"];
            by: string;
            user: components["schemas"]["Name"];
        };
        InvitedList: {
            invited: components["schemas"]["Invited"][];
        };
        /**
         * @description A system that signs users in, as its tokens say it in `iss`.
         * @example https://login.example.org
         */
        Issuer: string;
        /** @description Who may become a member of a room. */
        Join: "open" | "invite";
        /**
         * @description A JSON Web Token (RFC 7519) of a system that the nodes know.
         * @example eyJhbGciOiJIUzI1NiJ9.e30.c2ln
         */
        Jwt: string;
        /** @description Whoever signs in by another system. It may gain fields: begin with [`JwtSession::new`]. */
        JwtSession: {
            /** @description What the session is for, in words. */
            device?: components["schemas"]["Device"];
            jwt: components["schemas"]["Jwt"];
        };
        /**
         * Format: quorate-kind
         * @description A kind of message: a name of at most 64 bytes. Usual ones are `text`, `action`, `system` and `notice`.
         * @example text
         */
        Kind: string;
        /** @description A lock as everybody sees it. */
        Lock: {
            /** @description The last time that it was broken. */
            broken?: components["schemas"]["LockBroken"];
            /**
             * @description How many hold it, shown or not.
             * @default 0
             */
            holder_count: number;
            /** @description The exclusive holder, or the first hundred of those who share it. */
            holders: components["schemas"]["LockHolder"][];
            last_token: number;
            lock: string;
            /** @description How it is held; `exclusive` if it is free. */
            mode: components["schemas"]["LockMode"];
            /** @description First come, first served; the first hundred of them. */
            queue: components["schemas"]["LockWaiter"][];
            rev: number;
            /** @description How many wait, shown or not. */
            waiters: number;
        };
        /** @description Somebody ended all holders of a lock. */
        LockBroken: {
            at: components["schemas"]["Time"];
            by: components["schemas"]["Name"];
            reason: string;
        };
        /**
         * @description Any JSON but null, at most 4 KiB as compact JSON, 64 levels deep.
         * @example {
         *       "host": "a.example.org"
         *     }
         */
        LockData: boolean | number | string | components["schemas"]["AnyValue"][] | {
            [key: string]: components["schemas"]["AnyValue"];
        };
        /** @description The events of `GET /v1/locks/{lock}/stream`. A property has the name of an event, and the schema of its `data`. */
        LockEvents: {
            lock: components["schemas"]["Lock"];
        };
        LockHolder: {
            data?: components["schemas"]["LockData"];
            expires_in_ms: number;
            owner: string;
            token: number;
        };
        LockList: {
            locks: components["schemas"]["Lock"][];
            next_cursor?: string;
        };
        /** @description How a lock is taken. */
        LockMode: "exclusive" | "shared";
        /**
         * @description How a lock is taken: alone, or together with others who share it.
         * @default exclusive
         * @enum {string}
         */
        LockModeAsked: "exclusive" | "shared";
        /**
         * Format: quorate-owner
         * @description Who wants a lock: a label for people, 1 to 128 bytes without control characters.
         * @example worker-7
         */
        LockOwner: string;
        /**
         * @description Milliseconds for which a lock is held without a renewal, counted from the grant.
         * @example 10000
         */
        LockTtl: number;
        /**
         * @description Milliseconds to wait for a lock; 0: now or never.
         * @default 0
         * @example 30000
         */
        LockWait: number;
        LockWaiter: {
            /** @default exclusive */
            mode: components["schemas"]["LockMode"];
            owner: string;
            waiting_ms: number;
        };
        /** @description The changes between these positions are no longer kept, and were not delivered. */
        Lost: {
            from: components["schemas"]["Position"];
            to: components["schemas"]["Position"];
        };
        /** @description Who asks. */
        Me: {
            /** @description 0 for the administrator. */
            id: number;
            role: components["schemas"]["UserRole"];
            /** @description The number of the session that the request is made with. */
            session?: number;
            /** @description `root` for the administrator, whose role is `admin`. */
            user: string;
        };
        Member: {
            joined_at: components["schemas"]["Time"];
            joined_seq: components["schemas"]["Seq"];
            rev: components["schemas"]["Rev"];
            role: components["schemas"]["Role"];
            user: components["schemas"]["Name"];
        };
        /** @description Somebody joined, left, has another role or another name, or was banned. */
        MemberEvent: {
            /** @description `false`: a ban was lifted. */
            banned?: boolean;
            rev: components["schemas"]["Rev"];
            /** @description Absent: the user is no member now. */
            role?: components["schemas"]["Role"];
            room: components["schemas"]["Name"];
            /** @description The room, if it is the caller who joined. Only in a feed. */
            summary?: components["schemas"]["Summary"];
            user: components["schemas"]["Name"];
            /** @description The name until now. */
            was?: components["schemas"]["Name"];
        };
        MemberList: {
            members: components["schemas"]["Member"][];
            next_cursor?: string;
        };
        /** @description How far a member has read. */
        MemberReceipt: {
            delivered: components["schemas"]["Seq"];
            read: components["schemas"]["Seq"];
            user: components["schemas"]["Name"];
        };
        /**
         * @description Names of members, or `"room"` for everybody in it.
         * @example [
         *       "ada"
         *     ]
         */
        Mentions: string[] | "room";
        Message: {
            attributes?: components["schemas"]["Attributes"];
            client_id?: components["schemas"]["ClientId"];
            /** @description How many messages of the room count as unread, up to this one; absent where it is 0. */
            count?: number;
            edited_at?: components["schemas"]["Time"];
            files?: components["schemas"]["File"][];
            kind: components["schemas"]["Kind"];
            mentions?: components["schemas"]["Mentions"];
            redacted_at?: components["schemas"]["Time"];
            reply_to?: components["schemas"]["MessageSeq"];
            rev: components["schemas"]["Rev"];
            room: components["schemas"]["Name"];
            sender: components["schemas"]["Name"];
            /** @description Stays when the sender is renamed; 0 for root. Absent only while nodes of an older release are there. */
            sender_id?: number;
            sent_at: components["schemas"]["Time"];
            seq: components["schemas"]["Seq"];
            text?: components["schemas"]["Text"];
            /** @description The message that it answers in a thread of its own. */
            thread?: components["schemas"]["MessageSeq"];
        };
        /** @description Another text for a message. It may gain fields: begin with [`Edit::new`]. */
        MessageEdit: {
            /** @description Without it, the message mentions whom it did; with an empty list nobody. */
            mentions?: components["schemas"]["Mentions"];
            text: components["schemas"]["Text"];
        };
        MessagePage: {
            first_seq: components["schemas"]["Seq"];
            last_seq: components["schemas"]["Seq"];
            messages: components["schemas"]["Message"][];
            more_after: boolean;
            more_before: boolean;
        };
        /** @description An earlier text of a message. */
        MessageRevision: {
            /** @description When it was sent, or edited to be this. */
            at: string;
            /** @description The change that brought the text. */
            rev: number;
            text: string;
        };
        /**
         * @description A number of a message that there is to be.
         * @example 3
         */
        MessageSeq: number;
        /** @description What has become of a message. */
        MessageStatus: {
            /** @description How many of them have it on a device. */
            delivered: number;
            /** @description Members beside the sender. */
            members: number;
            /** @description How many of them have read it. */
            read: number;
            /** @description `read` or `delivered` once that is so for all other members, else `committed`. */
            status: string;
        };
        /** @description Gives deliveries back, together with the later ones of their rooms. */
        Nack: {
            delay_ms?: components["schemas"]["NackDelay"];
            ids: components["schemas"]["DeliveryId"][];
            /** @description Shown with the dead letter. */
            reason?: components["schemas"]["BusReason"];
        };
        /**
         * @description Milliseconds before the room's changes are delivered again.
         * @default 0
         * @example 1000
         */
        NackDelay: number;
        /**
         * Format: quorate-name
         * @description A name: 1 to 128 bytes of UTF-8 in normalization form C, without white space, control characters and `/`.
         * @example alice
         */
        Name: string;
        /** @description For how long somebody is banned, and why. It may gain fields: begin with the default. */
        NewBan: {
            /** @description The user reads it too. */
            reason?: components["schemas"]["Title"];
            /** @description For ever without it. */
            until?: components["schemas"]["GivenTime"];
        };
        NewData: {
            /** @description Any JSON but null. */
            value: unknown;
        };
        /** @description A user proves with a token who he is there; an admin may just say it. */
        NewIdentity: components["schemas"]["Identity"] | components["schemas"]["IdentityProof"];
        NewIncoming: {
            name: components["schemas"]["Name"];
            /** @description The member from whom the messages come. Absent: the caller. Only admins may name another. */
            sender?: components["schemas"]["Name"];
        };
        NewLeader: {
            leader: number;
        };
        /** @description A message to send, with all that it may have. It may gain fields: begin with [`Post::new`]. */
        NewMessage: {
            attributes?: components["schemas"]["Attributes"];
            client_id?: components["schemas"]["ClientId"];
            /** @description Ids of files that the sender may read. */
            files?: components["schemas"]["FileId"][];
            kind?: components["schemas"]["Kind"];
            mentions?: components["schemas"]["Mentions"];
            reply_to?: components["schemas"]["MessageSeq"];
            text: components["schemas"]["Text"];
            /** @description The message that it answers in a thread of its own. */
            thread?: components["schemas"]["MessageSeq"];
        };
        /** @description A node to add, or to put in the place of another. */
        NewNode: {
            /** @description `http://host:port`, or `https://host:port` from cluster version 4 on */
            client_url: components["schemas"]["ClientUrl"];
            id: components["schemas"]["NodeId"];
            /** @description `host:port` */
            peer_addr: components["schemas"]["PeerAddr"];
            replaces?: components["schemas"]["NodeId"];
        };
        NewPassword: {
            password: components["schemas"]["Password"];
            token: string;
        };
        /** @description What the caller says of himself. It may gain fields: begin with the default. */
        NewPresence: {
            state: components["schemas"]["PresenceState"];
            /** @description Such as `in a meeting`. */
            status?: components["schemas"]["DisplayName"];
        };
        /** @description Everything that one person has said in a room. Give one of `sender` and `sender_id`; begin with the default. */
        NewRedactions: {
            after?: components["schemas"]["Seq"];
            before?: components["schemas"]["Seq"];
            sender?: components["schemas"]["Name"];
            /** @description Also of a user who is gone. */
            sender_id?: number;
        };
        NewReport: {
            reason: components["schemas"]["Title"];
        };
        NewRoom: {
            attributes?: components["schemas"]["Attributes"];
            kind: components["schemas"]["RoomKind"];
            members?: components["schemas"]["Name"][];
            room: components["schemas"]["Name"];
            title?: components["schemas"]["Title"];
        };
        /** @description Whoever signs in. */
        NewSession: {
            /** @description What the session is for, in words. */
            device?: components["schemas"]["Device"];
            password: components["schemas"]["Password"];
            user: components["schemas"]["Name"];
        };
        NewUser: {
            attributes?: components["schemas"]["Attributes"];
            display_name?: components["schemas"]["DisplayName"];
            email?: components["schemas"]["Email"];
            password?: components["schemas"]["Password"];
            user: components["schemas"]["Name"];
        };
        /** @description What a member asks for. */
        Next: {
            max?: components["schemas"]["DeliveriesMax"];
            wait_ms?: components["schemas"]["PollWait"];
        };
        NodeHash: {
            /** @description Its hash is not the one that most nodes have. */
            differs: boolean;
            /** @description Why there is no hash. */
            error?: string;
            /** @description 32 hexadecimal digits. */
            hash?: string;
            id: number;
        };
        /**
         * @description A node's id.
         * @example 4
         */
        NodeId: number;
        /** @description A body without a field, and an answer that has nothing to say yet. */
        Nothing: Record<string, never>;
        /**
         * @description Which messages notify. `mentions` includes all messages of direct rooms.
         * @enum {string}
         */
        NotificationLevel: "all" | "mentions" | "nothing";
        /** @description For all devices of a user. */
        NotificationSettings: {
            level: components["schemas"]["NotificationLevel"];
            quiet_hours?: components["schemas"]["QuietHours"];
        };
        /** @description What an admin says of a session that he opens for somebody. */
        OpenSession: {
            device?: components["schemas"]["Device"];
            /** @description How long it lasts; as for everybody if it is absent. */
            ttl_ms?: components["schemas"]["SessionTtl"];
        };
        Overview: {
            /** @description Rooms that the caller may come into: on the first page. */
            invitations?: components["schemas"]["Invitation"][];
            next_cursor?: string;
            /** @description The feed goes on from here. */
            position: string;
            /** @description The most recently active first. */
            rooms: components["schemas"]["Summary"][];
        };
        /**
         * Format: quorate-password
         * @description 1 to 1024 bytes. It is hashed before anything is written, and never given again.
         * @example correct horse battery staple
         */
        Password: string;
        /** @description With this the user sets a new password. */
        PasswordToken: {
            expires_at: components["schemas"]["Time"];
            token: string;
            user: components["schemas"]["Name"];
        };
        /**
         * Format: quorate-peer-addr
         * @description `host:port`
         * @example 127.0.0.1:7204
         */
        PeerAddr: string;
        Pin: {
            message: components["schemas"]["Message"];
            pinned_at: components["schemas"]["Time"];
            pinned_by: components["schemas"]["Name"];
        };
        PinEvent: {
            pinned: boolean;
            rev: components["schemas"]["Rev"];
            room: components["schemas"]["Name"];
            seq: components["schemas"]["MessageSeq"];
        };
        PinList: {
            /** @description The oldest message first. */
            pins: components["schemas"]["Pin"][];
        };
        /** @enum {string} */
        PingType: "ping";
        /**
         * @description Milliseconds to wait if there is nothing yet.
         * @default 0
         * @example 0
         */
        PollWait: number;
        /**
         * @description The state that somebody has seen.
         * @example 1.1.907
         */
        Position: string;
        /** @enum {string} */
        PostType: "send";
        /** @enum {string} */
        PostsType: "send_batch";
        Presence: {
            state: components["schemas"]["PresenceState"];
            status?: components["schemas"]["DisplayName"];
            user: components["schemas"]["Name"];
        };
        PresenceList: {
            presence: components["schemas"]["Presence"][];
        };
        PresenceState: "offline" | "online" | "away";
        /** @description As it goes out. */
        Problem: {
            /** @enum {string} */
            code: "already_exists" | "bad_request" | "banned" | "commit_unknown" | "conflict" | "disk_full" | "forbidden" | "idempotency_mismatch" | "internal" | "invalid" | "lock_held" | "lock_lost" | "method_not_allowed" | "no_leader" | "not_a_member" | "not_found" | "not_ready" | "overloaded" | "position_expired" | "precondition_failed" | "range_not_satisfiable" | "rate_limited" | "shutting_down" | "too_large" | "unauthenticated" | "unsupported_media_type";
            detail: string;
            holders?: components["schemas"]["LockHolder"][];
            oldest?: string;
            /** @description `not_applied` or `unknown`. */
            outcome: string;
            queue?: components["schemas"]["LockWaiter"][];
            request_id: string;
            retryable: boolean;
            status: number;
            title: string;
            type: string;
        };
        PushDevice: {
            created_at: components["schemas"]["Time"];
            device: components["schemas"]["Name"];
            kind: components["schemas"]["DeviceKind"];
            rev: components["schemas"]["Rev"];
            /** @description The device is removed when this session ends. */
            session?: components["schemas"]["Rev"];
            /** @description The web hook, or the endpoint of the subscription. */
            url: string;
        };
        PushKey: {
            /** @description In base64url: the `applicationServerKey` of a browser's subscription. */
            public_key: string;
        };
        /** @description Where a device is reached: one of the two. */
        PushTarget: {
            /** @description A web hook, which gets each notification as JSON in a POST. */
            url?: string;
            web_push?: components["schemas"]["WebPush"];
        };
        PutCandidate: {
            /** @description For others to see, such as the candidate's address. */
            data?: components["schemas"]["LockData"];
            ttl_ms: components["schemas"]["HeartbeatTtl"];
        };
        /** @description The settings of a group. They replace the earlier ones as a whole. */
        PutGroup: {
            attempts_max?: components["schemas"]["AttemptsMax"];
            /** @description Only these events. */
            events?: components["schemas"]["ChangeEvents"];
            /** @description Moves an existing group and drops what is pending. Absent: a new group begins now, and an existing one stays. */
            position?: components["schemas"]["StartPosition"];
            /** @description Only the changes of this room. */
            room?: components["schemas"]["Name"];
            visibility_ms?: components["schemas"]["Visibility"];
        };
        PutHook: {
            /** @description Only these events. */
            events?: components["schemas"]["ChangeEvents"];
            /** @description Only the changes of this room. An owner must name one. */
            room?: components["schemas"]["Name"];
            url: components["schemas"]["HookUrl"];
        };
        PutInstance: {
            address: components["schemas"]["InstanceAddress"];
            attributes?: components["schemas"]["Attributes"];
            /** @description Absent: `passing`. */
            health?: components["schemas"]["InstanceHealth"];
            ttl_ms: components["schemas"]["HeartbeatTtl"];
        };
        PutMember: {
            role?: components["schemas"]["Role"];
        };
        PutRecord: {
            /** @description Absent: the record stays until it is deleted. */
            ttl_ms?: components["schemas"]["RecordTtl"];
            /** @description Any JSON of up to 64 KiB. */
            value: components["schemas"]["AnyValue"];
        };
        /** @description A part of each day without notifications. It may pass midnight. */
        QuietHours: {
            /** @description Such as `22:00`. */
            from: string;
            /** @description Such as `Europe/Berlin`. */
            time_zone: string;
            /** @description Such as `07:00`. */
            to: string;
        };
        /** @description A reaction to a message, with how many have it. */
        Reaction: {
            count: number;
            key: components["schemas"]["ReactionKey"];
            /** @description The caller's is among them. */
            mine: boolean;
        };
        ReactionEvent: {
            /** @description How many users react with this key now. */
            count: number;
            key: string;
            /** @description `true`: the user took the reaction back. */
            removed?: boolean;
            rev: components["schemas"]["Rev"];
            room: components["schemas"]["Name"];
            seq: components["schemas"]["MessageSeq"];
            user: components["schemas"]["Name"];
        };
        /**
         * Format: quorate-kind
         * @description An emoji or a short word of at most 64 bytes.
         * @example 👍
         */
        ReactionKey: string;
        ReactionList: {
            next_cursor?: string;
            /** @description All of the message. */
            reactions: components["schemas"]["Reaction"][];
            /** @description One page of those who have reacted. */
            users: components["schemas"]["Reactor"][];
        };
        /** @description Somebody who has reacted. */
        Reactor: {
            keys: string[];
            user: components["schemas"]["Name"];
        };
        /** @description The caller has read more on another device, or something else has changed what is unread. */
        ReadEvent: {
            /** @description Up to here they are counted. */
            last_seq: components["schemas"]["Seq"];
            mentions: number;
            /** @description The caller wants no notifications. */
            muted: boolean;
            read: components["schemas"]["Seq"];
            rev: components["schemas"]["Rev"];
            room: components["schemas"]["Name"];
            unread: number;
        };
        /** @description How far the caller has read a room, and how far his device has it. */
        Receipt: {
            delivered?: components["schemas"]["MessageSeq"];
            read?: components["schemas"]["MessageSeq"];
        };
        /** @description How far a member has got and read the messages. */
        ReceiptEvent: {
            delivered: components["schemas"]["Seq"];
            read: components["schemas"]["Seq"];
            rev: components["schemas"]["Rev"];
            room: components["schemas"]["Name"];
            user: components["schemas"]["Name"];
        };
        ReceiptList: {
            next_cursor?: string;
            receipts: components["schemas"]["MemberReceipt"][];
        };
        /** @description Receipts by room. */
        Receipts: {
            rooms: {
                [key: string]: components["schemas"]["Receipt"];
            };
        };
        Record: {
            collection: components["schemas"]["Name"];
            /** @description Only if it has a ttl. */
            expires_in_ms?: number;
            key: components["schemas"]["RecordKey"];
            rev: components["schemas"]["Rev"];
            value: components["schemas"]["AnyValue"];
        };
        /**
         * @description Any text of 1 to 256 bytes.
         * @example longjing
         */
        RecordKey: string;
        RecordList: {
            next_cursor?: string;
            records: components["schemas"]["Record"][];
        };
        /**
         * @description Milliseconds after which a record is deleted: up to a year.
         * @example 60000
         */
        RecordTtl: number;
        /** @description The `redact` event of a stream. */
        Redacted: {
            redacted_at?: string;
            rev: number;
            room: string;
            seq: number;
        };
        /** @description How far they are. */
        Redactions: {
            at: components["schemas"]["Time"];
            by: string;
            done: boolean;
            /** @description Messages, until now. */
            redacted: number;
            /** @description Absent if the user is gone. */
            sender?: components["schemas"]["Name"];
            sender_id: number;
        };
        RedactionsList: {
            redactions: components["schemas"]["Redactions"][];
        };
        RenewLock: {
            token: components["schemas"]["Token"];
            /** @description Absent: the one that it was taken with. */
            ttl_ms?: components["schemas"]["LockTtl"];
        };
        /** @description A message that somebody has reported. */
        Report: {
            at: components["schemas"]["Time"];
            by: string;
            /** @description As it is now. Absent if it is gone. */
            message?: components["schemas"]["Message"];
            reason: string;
            /** @description Its number. */
            report: number;
            room: components["schemas"]["Name"];
            seq: components["schemas"]["MessageSeq"];
        };
        ReportList: {
            next_cursor?: string;
            /** @description Oldest first. */
            reports: components["schemas"]["Report"][];
        };
        Requeue: {
            /** @description Absent: the oldest dead letters. */
            positions?: components["schemas"]["Position"][];
        };
        Requeued: {
            /** @description Dead letters that remain. */
            left: number;
            requeued: number;
        };
        /** @description What a room keeps of its messages: those that neither bound removes. A little more may be there for a while. */
        Retention: {
            /** @description At least an hour. */
            age_ms?: number;
            /** @description The newest. */
            messages?: number;
        };
        /** @description What is absent stays. */
        RetentionPatch: {
            /**
             * @description At least an hour.
             * @default null
             */
            age_ms: number;
            /**
             * @description The newest.
             * @default null
             */
            messages: number;
        };
        /**
         * @description The number of the last change, over the whole store.
         * @example 42
         */
        Rev: number;
        RevisionList: {
            next_cursor?: string;
            /** @description Oldest first. */
            revisions: components["schemas"]["MessageRevision"][];
        };
        /** @enum {string} */
        Role: "owner" | "moderator" | "member";
        Room: {
            attributes?: components["schemas"]["Attributes"];
            created_at: components["schemas"]["Time"];
            created_by: components["schemas"]["Name"];
            first_seq: components["schemas"]["Seq"];
            id: number;
            /** @description Who may become a member. Absent: anybody, if the room is public. */
            join?: components["schemas"]["Join"];
            kind: components["schemas"]["RoomKind"];
            last_seq: components["schemas"]["Seq"];
            member_count: number;
            /** @description Absent: all messages are kept. */
            retention?: components["schemas"]["Retention"];
            rev: components["schemas"]["Rev"];
            room: components["schemas"]["Name"];
            title?: components["schemas"]["Title"];
        };
        RoomDeleted: {
            /** @description `true`. */
            deleted: boolean;
            rev: components["schemas"]["Rev"];
            room: components["schemas"]["Name"];
        };
        /** @description The room as it is now, or that it was deleted. */
        RoomEvent: components["schemas"]["Room"] | components["schemas"]["RoomDeleted"];
        /** @description The events of `GET /v1/rooms/{room}/stream`. A property has the name of an event, and the schema of its `data`. */
        RoomEvents: {
            bookmark: components["schemas"]["RoomPlace"];
            edit: components["schemas"]["Edited"];
            expired: components["schemas"]["RoomExpired"];
            member: components["schemas"]["MemberEvent"];
            message: components["schemas"]["Message"];
            pin: components["schemas"]["PinEvent"];
            reaction: components["schemas"]["ReactionEvent"];
            redact: components["schemas"]["Redacted"];
            room: components["schemas"]["RoomEvent"];
            slow_consumer: components["schemas"]["RoomPlace"];
        };
        /** @description The position is no longer kept. */
        RoomExpired: {
            /** @description Read the history, then resume here. */
            oldest: string;
            rev: components["schemas"]["Rev"];
            room: components["schemas"]["Name"];
        };
        /** @enum {string} */
        RoomKind: "public" | "group" | "direct";
        RoomList: {
            next_cursor?: string;
            rooms: components["schemas"]["Room"][];
        };
        /** @description A merge patch of a room. */
        RoomPatch: {
            attributes?: components["schemas"]["Attributes"] | null;
            join?: components["schemas"]["Join"] | null;
            retention?: components["schemas"]["RetentionPatch"] | null;
            title?: components["schemas"]["Title"] | null;
        };
        /** @description Up to which change the reader has been told. */
        RoomPlace: {
            rev: components["schemas"]["Rev"];
            room: components["schemas"]["Name"];
        };
        /** @description The caller's own settings of a room. */
        RoomSettings: {
            /** @description No notifications. */
            muted: boolean;
        };
        SearchPage: {
            /** @description False: results may be missing, for example while the node builds its index. */
            complete: boolean;
            next_cursor?: string;
            results: components["schemas"]["SearchResult"][];
        };
        SearchResult: {
            /** @description Up to 200 characters around the first match, with `…` where the text was cut. */
            excerpt: components["schemas"]["ExcerptPart"][];
            message: components["schemas"]["Message"];
            room: string;
        };
        Sent: {
            rev: components["schemas"]["Rev"];
            room: components["schemas"]["Name"];
            sender: components["schemas"]["Name"];
            sent_at: components["schemas"]["Time"];
            seq: components["schemas"]["Seq"];
            status: string;
        };
        SentBatch: {
            first_seq: components["schemas"]["Seq"];
            last_seq: components["schemas"]["Seq"];
            rev: components["schemas"]["Rev"];
            room: components["schemas"]["Name"];
            seqs: components["schemas"]["Seq"][];
        };
        /**
         * @description A number of a message in its room: 1, 2, 3 … without a gap. 0 stands for none.
         * @example 17
         */
        Seq: number;
        Service: {
            instances: components["schemas"]["Instance"][];
            /** @description A request with it waits for the next change of the service. */
            position: components["schemas"]["Position"];
            service: components["schemas"]["Name"];
        };
        ServiceList: {
            next_cursor?: string;
            services: components["schemas"]["ServiceSummary"][];
        };
        ServiceSummary: {
            healthy: number;
            instances: number;
            service: components["schemas"]["Name"];
        };
        /** @description Whoever has signed in. The token is not told again. */
        Session: {
            expires_at: string;
            /** @description Its number, to end it from another session. Absent in the answer of an older node. */
            session?: number;
            token: string;
            user: string;
        };
        /** @description A session of the caller has ended. */
        SessionEvent: {
            /** @description `true`. */
            ended: boolean;
            rev: components["schemas"]["Rev"];
            session: components["schemas"]["Rev"];
        };
        /** @description A session without its token. */
        SessionInfo: {
            created_at: components["schemas"]["Time"];
            /** @description The request was made with it. */
            current: boolean;
            device?: components["schemas"]["Device"];
            expires_in_ms: number;
            session: number;
        };
        SessionList: {
            sessions: components["schemas"]["SessionInfo"][];
        };
        /**
         * @description Milliseconds that a session lasts: one second to 366 days.
         * @example 3600000
         */
        SessionTtl: number;
        /** @description All ways to sign in. */
        SignIn: components["schemas"]["NewSession"] | components["schemas"]["JwtSession"];
        /** @description What a node says. */
        SocketAnswer: components["schemas"]["Hello"] | {
            id: string;
            /** @description The state that the answer reflects. */
            position: string;
            /** @description It was decided before. */
            replayed?: boolean;
            rev: components["schemas"]["Rev"];
            room: components["schemas"]["Name"];
            sender: components["schemas"]["Name"];
            sent_at: components["schemas"]["Time"];
            seq: components["schemas"]["Seq"];
            status: string;
            /** @constant */
            type: "sent";
        } | {
            first_seq: components["schemas"]["Seq"];
            id: string;
            last_seq: components["schemas"]["Seq"];
            position: string;
            replayed?: boolean;
            rev: components["schemas"]["Rev"];
            room: components["schemas"]["Name"];
            seqs: components["schemas"]["Seq"][];
            /** @constant */
            type: "sent_batch";
        } | {
            id: string;
            /** @constant */
            type: "pong";
        } | {
            id?: string;
            /** @description The state in which it was refused, where one was looked at. */
            position?: string;
            problem: components["schemas"]["SocketProblem"];
            replayed?: boolean;
            /** @constant */
            type: "error";
        };
        SocketFeed: {
            id: string;
            position: string;
            /** @constant */
            type: "following";
        } | {
            data: unknown;
            event: string;
            position: string;
            /** @constant */
            type: "event";
        };
        /** @description All that a client may say. */
        SocketFrame: components["schemas"]["SocketPost"] | components["schemas"]["SocketPosts"] | components["schemas"]["Follow"] | components["schemas"]["SocketPing"];
        /** @description All that a node may say. */
        SocketNews: components["schemas"]["SocketAnswer"] | components["schemas"]["SocketFeed"];
        /** @description For those who cannot send a WebSocket's own pings. */
        SocketPing: {
            id: components["schemas"]["FrameId"];
            type: components["schemas"]["PingType"];
        };
        /** @description As `POST /v1/rooms/{room}/messages`. */
        SocketPost: {
            attributes?: components["schemas"]["Attributes"];
            client_id?: components["schemas"]["ClientId"];
            /** @description Ids of files that the sender may read. */
            files?: components["schemas"]["FileId"][];
            id: components["schemas"]["FrameId"];
            /** @description As the header `Idempotency-Key`. */
            idempotency_key?: components["schemas"]["FrameKey"];
            /** @description As the header `If-Lock`: `NAME;token=N`. */
            if_lock?: string;
            /** @description As the header `If-Match`, the bare revision. */
            if_match?: components["schemas"]["Rev"];
            kind?: components["schemas"]["Kind"];
            mentions?: components["schemas"]["Mentions"];
            reply_to?: components["schemas"]["MessageSeq"];
            room: components["schemas"]["Name"];
            text: components["schemas"]["Text"];
            /** @description The message that it answers in a thread of its own. */
            thread?: components["schemas"]["MessageSeq"];
            /** @description As the header `Request-Timeout-Ms`. */
            timeout_ms?: number;
            type: components["schemas"]["PostType"];
        };
        /** @description As `POST /v1/rooms/{room}/messages/batch`. */
        SocketPosts: {
            id: components["schemas"]["FrameId"];
            /** @description As the header `Idempotency-Key`. */
            idempotency_key?: components["schemas"]["FrameKey"];
            /** @description As the header `If-Lock`: `NAME;token=N`. */
            if_lock?: string;
            /** @description As the header `If-Match`, the bare revision. */
            if_match?: components["schemas"]["Rev"];
            messages: components["schemas"]["BatchMessage"][];
            room: components["schemas"]["Name"];
            /** @description As the header `Request-Timeout-Ms`. */
            timeout_ms?: number;
            type: components["schemas"]["PostsType"];
        };
        /** @description A problem, and in how many milliseconds it is worth to try again, where the node can say. */
        SocketProblem: {
            code: string;
            detail: string;
            /** @description `not_applied` or `unknown`. */
            outcome: string;
            request_id: string;
            retry_after_ms?: number;
            retryable: boolean;
            status: number;
            title: string;
            type: string;
        };
        /**
         * @description Where to begin: `now`, `start` (the oldest change that is kept), or the position of an earlier answer.
         * @example start
         */
        StartPosition: string;
        /**
         * @description Whom an issuer means, as its tokens say it in `sub`.
         * @example 248289761001
         */
        Subject: string;
        /** @description A room as one of its members finds it. */
        Summary: {
            attributes?: components["schemas"]["Attributes"];
            created_at: components["schemas"]["Time"];
            created_by: components["schemas"]["Name"];
            first_seq: components["schemas"]["Seq"];
            id: number;
            /** @description Who may become a member. Absent: anybody, if the room is public. */
            join?: components["schemas"]["Join"];
            /** @description The room's last seq when he joined. */
            joined_seq: components["schemas"]["Seq"];
            kind: components["schemas"]["RoomKind"];
            last_message?: components["schemas"]["Message"];
            last_seq: components["schemas"]["Seq"];
            member_count: number;
            /**
             * @description How many of them mention him: counted up to 100.
             * @default 0
             */
            mentions: number;
            /** @description He wants no notifications. */
            muted?: boolean;
            /**
             * @description How far the caller has read.
             * @default 0
             */
            read: components["schemas"]["Seq"];
            /** @description Absent: all messages are kept. */
            retention?: components["schemas"]["Retention"];
            rev: components["schemas"]["Rev"];
            /** @description The caller's. */
            role: components["schemas"]["Role"];
            room: components["schemas"]["Name"];
            title?: components["schemas"]["Title"];
            /**
             * @description How many messages he has not.
             * @default 0
             */
            unread: number;
        };
        Sync: {
            events: components["schemas"]["FeedEvent"][];
            /** @description More has happened already. */
            more: boolean;
            /** @description Ask for what comes behind it. */
            position: string;
        };
        /**
         * Format: quorate-text
         * @description The text of a message: up to 64 KiB of UTF-8.
         * @example hello, everyone
         */
        Text: string;
        /** @description Answers to a message that stand apart from the room's conversation. */
        Thread: {
            /** @description The last answer. */
            last_seq: components["schemas"]["Seq"];
            /** @description What they answer. */
            message: components["schemas"]["Message"];
            /** @description How far the caller has read; 0 if he has not begun. */
            read: components["schemas"]["Seq"];
            replies: number;
            unread: number;
        };
        ThreadList: {
            next_cursor?: string;
            /** @description Those with the newest answers first. */
            threads: components["schemas"]["Thread"][];
        };
        /** @description A thread and some of its answers, oldest first. */
        ThreadPage: {
            /** @description The last answer. */
            last_seq: components["schemas"]["Seq"];
            /** @description What they answer. */
            message: components["schemas"]["Message"];
            messages: components["schemas"]["Message"][];
            next_cursor?: string;
            /** @description How far the caller has read; 0 if he has not begun. */
            read: components["schemas"]["Seq"];
            replies: number;
            unread: number;
        };
        ThreadRead: {
            /** @description The last answer that was read. */
            seq: components["schemas"]["MessageSeq"];
        };
        /**
         * Format: date-time
         * @description A time in UTC with milliseconds, as RFC 3339 writes it.
         * @example 2026-01-31T12:00:00.000Z
         */
        Time: string;
        /**
         * Format: quorate-title
         * @description Up to 1024 bytes without control characters.
         * @example The lobby
         */
        Title: string;
        /**
         * @description A fencing token: it grows with every grant, for ever.
         * @example 17592186044458
         */
        Token: number;
        /** @description Whom to hand leadership to. */
        Transfer: {
            /** @description None: the voter whose log is furthest. */
            to?: components["schemas"]["NodeId"];
        };
        /** @description If all conditions hold, `then` runs, otherwise `else`. */
        Txn: {
            else?: components["schemas"]["TxnOperation"][];
            if?: components["schemas"]["TxnCondition"][];
            then: components["schemas"]["TxnOperation"][];
        };
        /** @description About a record, user, room, message or lock. It has either `rev` or `absent: true`. */
        TxnCondition: {
            absent?: boolean;
            path: components["schemas"]["TxnPath"];
            rev?: components["schemas"]["Rev"];
        };
        /** @enum {string} */
        TxnMethod: "POST" | "PUT" | "PATCH" | "DELETE";
        /** @description A write, as it would be sent alone. */
        TxnOperation: {
            body?: components["schemas"]["AnyValue"];
            method: components["schemas"]["TxnMethod"];
            path: components["schemas"]["TxnPath"];
        };
        TxnOutcome: {
            /** @description One for each operation that ran. */
            results: components["schemas"]["TxnResult"][];
            /** @description Of the last change. */
            rev: components["schemas"]["Rev"];
            /** @description All conditions held, so `then` ran. */
            succeeded: boolean;
        };
        /**
         * @description A path of this API, percent-encoded as in a request of its own.
         * @example /v1/records/stock/longjing
         */
        TxnPath: string;
        /** @description What the operation would have been answered alone. */
        TxnResult: {
            body?: components["schemas"]["AnyValue"];
            status: number;
        };
        Typing: {
            typing: boolean;
        };
        /** @description Forget it after 6 seconds. */
        TypingEvent: {
            room: components["schemas"]["Name"];
            typing: boolean;
            user: components["schemas"]["Name"];
        };
        User: {
            attributes?: components["schemas"]["Attributes"];
            /** @description The address of a picture, or a file's id. */
            avatar?: components["schemas"]["Avatar"];
            created_at: components["schemas"]["Time"];
            display_name: components["schemas"]["DisplayName"];
            email?: components["schemas"]["Email"];
            id: number;
            rev: components["schemas"]["Rev"];
            /** @default user */
            role: components["schemas"]["UserRole"];
            user: components["schemas"]["Name"];
        };
        /** @description A changed profile, or that any may have changed: then ask again for those that you show. */
        UserEvent: components["schemas"]["User"] | components["schemas"]["AllUsers"];
        UserList: {
            next_cursor?: string;
            users: components["schemas"]["User"][];
        };
        /** @description A merge patch (RFC 7396) of a user: absent keeps, null removes. */
        UserPatch: {
            attributes?: components["schemas"]["Attributes"] | null;
            avatar?: components["schemas"]["Avatar"] | null;
            display_name?: components["schemas"]["DisplayName"] | null;
            email?: components["schemas"]["Email"] | null;
            password?: components["schemas"]["Password"] | null;
            role?: components["schemas"]["UserRole"] | null;
            user?: components["schemas"]["Name"];
        };
        /** @description What somebody may do in the whole store. */
        UserRole: "user" | "service" | "admin";
        /** @description The hashes of all nodes' states after one entry of the log. */
        Verification: {
            /** @description Every node has given a hash, and all are the same. */
            agree: boolean;
            /** @description Log index of that entry. */
            index: number;
            nodes: components["schemas"]["NodeHash"][];
            revision: number;
        };
        /**
         * @description Milliseconds after which a delivery that was not acknowledged is delivered again.
         * @default 30000
         * @example 30000
         */
        Visibility: number;
        /** @description What a browser's `PushSubscription.toJSON()` gives. Its other fields are ignored. */
        WebPush: {
            endpoint: string;
            keys: components["schemas"]["WebPushKeys"];
        };
        /** @description Both in base64url. */
        WebPushKeys: {
            auth: string;
            p256dh: string;
        };
    };
    responses: never;
    parameters: {
        /** @description Unique per caller. What was decided the first time is answered again for 24 hours. */
        "header-Idempotency-Key": string;
        /** @description `NAME;token=N`: only if this lock is held with exactly this token. The name is percent-encoded. */
        "header-If-Lock": string;
        /** @description Only if the entity has one of these tags; with `*`, if it exists. Weak tags match nothing. */
        "header-If-Match": string;
        /** @description Tags that the caller has: 304 if the entity still has one of them. */
        "header-If-None-Match": string;
        /** @description Only if the entity does not exist. */
        "header-If-None-Match-of-a-write": "*";
        /** @description The range only if the file has this tag, else the whole file. */
        "header-If-Range": string;
        /** @description Go on behind the event with this id. Wins over `after`. */
        "header-Last-Event-ID": string;
        /** @description One range, such as `bytes=0-1023`. Anything else is answered with the whole file. */
        "header-Range": string;
        /** @description How long the node may work on it. */
        "header-Request-Timeout-Ms": number;
        /** @description Wait until the node reflects this position, which a node gave. */
        "header-X-Quorate-Min-Position": string;
        /** @description Act as this user, whose name is percent-encoded. Without it, and without a session, root asks. */
        "header-X-Quorate-User": string;
        /** @description 1 to 128 visible ASCII characters; comes back in the answer and stands in the node's log. Absent or invalid: the node makes one. */
        "header-X-Request-Id": string;
        /** @description The `backup` of the answer that began it. */
        "path-backup": components["schemas"]["Name"];
        /** @description The collection's name, percent-encoded. */
        "path-collection": components["schemas"]["Name"];
        /** @description The caller's name for the device, percent-encoded. */
        "path-device": components["schemas"]["Name"];
        /** @description The election's name, percent-encoded. */
        "path-election": components["schemas"]["Name"];
        /** @description The file's id. */
        "path-file": components["schemas"]["FileId"];
        /** @description The group's name, percent-encoded. */
        "path-group": components["schemas"]["Name"];
        /** @description The hook's name, percent-encoded. */
        "path-hook": components["schemas"]["Name"];
        /** @description The delivery's id, which is the position of its change. */
        "path-id": components["schemas"]["Position"];
        /** @description The candidate's name, percent-encoded. */
        "path-id-of-deleteCandidate": components["schemas"]["Name"];
        /** @description The candidate's name, percent-encoded. */
        "path-id-of-putCandidate": components["schemas"]["Name"];
        /** @description The node's id. */
        "path-id-of-removeNode": components["schemas"]["NodeId"];
        /** @description The instance's name, percent-encoded. */
        "path-instance": components["schemas"]["Name"];
        /** @description An emoji or a short word, percent-encoded. */
        "path-key": components["schemas"]["ReactionKey"];
        /** @description The record's key, percent-encoded. */
        "path-key-of-deleteRecord": components["schemas"]["RecordKey"];
        /** @description The record's key, percent-encoded. */
        "path-key-of-getRecord": components["schemas"]["RecordKey"];
        /** @description The record's key, percent-encoded. */
        "path-key-of-putRecord": components["schemas"]["RecordKey"];
        /** @description The lock's name, percent-encoded. */
        "path-lock": components["schemas"]["Name"];
        /** @description The caller's name for it, percent-encoded. */
        "path-name": components["schemas"]["Name"];
        /** @description The incoming hook's name, percent-encoded. */
        "path-name-of-deleteIncoming": components["schemas"]["Name"];
        /** @description The piece's number, from 1. */
        "path-piece": components["schemas"]["Seq"];
        /** @description The number of the report. */
        "path-report": components["schemas"]["Rev"];
        /** @description The room's name, percent-encoded. */
        "path-room": components["schemas"]["Name"];
        /** @description The message's number in its room. */
        "path-seq": components["schemas"]["Seq"];
        /** @description The service's name, percent-encoded. */
        "path-service": components["schemas"]["Name"];
        /** @description The session's number. */
        "path-session": number;
        /** @description The secret part of the hook's URL. */
        "path-token": string;
        /** @description The user's name, percent-encoded. */
        "path-user": components["schemas"]["Name"];
        /** @description The messages behind this seq. */
        "query-after": number;
        /** @description Only messages sent at this time or later. */
        "query-after-of-search": string;
        /** @description `true`: the rooms of everybody. For admins. */
        "query-all": "true" | "false";
        /** @description The messages with this seq in the middle. */
        "query-around": number;
        /** @description From the first message by which some message was sent at or after this time. */
        "query-at": string;
        /** @description The messages up to the one before this seq. */
        "query-before": number;
        /** @description Only messages sent before this time. */
        "query-before-of-search": string;
        /** @description `next_cursor` of the page before. Opaque; belongs to its list. */
        "query-cursor": string;
        /** @description Only these events, separated by commas. */
        "query-events": string;
        /** @description `true`: end all holders. For admins and services; it needs `reason`. */
        "query-force": "true" | "false";
        /** @description `true`: leave out the instances that are `critical`. */
        "query-healthy": "true" | "false";
        /** @description A picture that is at most so many pixels high. */
        "query-height": number;
        /** @description The user with this id; the same, also together with `name`. */
        "query-id": number[];
        /** @description The claim `iss` of its tokens. */
        "query-issuer": string;
        /** @description `linearizable` reflects everything that was acknowledged before the request began; `local` answers from what the node has, also without a leader. */
        "query-level": "linearizable" | "local";
        /** @description At most so many. */
        "query-limit": number;
        /** @description At most so many changes. */
        "query-limit-of-listChanges": number;
        /** @description In the place of a token, as `linkFile` made it. */
        "query-link": string;
        /** @description This user; may be there several times. The answer has those that there are, and no further page. */
        "query-name": string[];
        /** @description What readers see: 1 to 255 bytes without control characters, slashes and backslashes. */
        "query-name-of-a-file": string;
        /** @description `best`: short messages and those that have the words often come first. */
        "query-order": "best" | "newest";
        /** @description Everything behind it; without it, from now on. */
        "query-position": string;
        /** @description Of an earlier answer: wait up to `wait_ms` for the service to change after it. */
        "query-position-of-getService": string;
        /** @description `now`, `start` (the oldest change that is kept), or the position of an earlier answer. */
        "query-position-of-listChanges": string;
        /** @description Only the keys that begin with this. */
        "query-prefix": string;
        /** @description Up to 500 users whose `presence` events are to come too. */
        "query-presence": string[];
        /** @description `true`: the rooms that anybody may join. */
        "query-public": "true" | "false";
        /** @description Of these, those with this in name or title. A page may have fewer, and a `next_cursor`. */
        "query-q": string;
        /** @description Words that a message must all have, in any case and with any accents; those in double quotes side by side. */
        "query-q-of-search": string;
        /** @description Why the lock is broken. Its holders are told. */
        "query-reason": string;
        /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
        "query-redirect": "true" | "false";
        /** @description Only this room. */
        "query-room": string;
        /** @description Only this room, which may be any that the caller can read. */
        "query-room-of-search": string;
        /** @description Only messages of this user. */
        "query-sender": string;
        /** @description Which deliveries. A hook remembers the last 100 that were `delivered`. */
        "query-state": "pending" | "failed" | "delivered";
        /** @description The claim `sub`. */
        "query-subject": string;
        /** @description The fencing token of the grant. Needed unless `force=true`. */
        "query-token": number;
        /** @description Whose; the caller's without it. Those of others are for admins and root. */
        "query-user": string;
        /** @description Say more than that it is so. */
        "query-verbose": "" | "true" | "false";
        /** @description Where there is nothing yet, wait so long for it. */
        "query-wait_ms": number;
        /** @description A picture that is at most so many pixels wide. */
        "query-width": number;
        /** @description `reactions`: each message has its `reactions`, as `listReactions` answers them. `replies`: messages that were answered in a thread have `replies`, how many, and `last_reply`, a seq. */
        "query-with": "reactions" | "replies" | "reactions,replies";
    };
    requestBodies: never;
    headers: never;
    pathItems: never;
}
export type $defs = Record<string, never>;
export interface operations {
    beginBackup: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects everything that was acknowledged before the request began; `local` answers from what the node has, also without a leader. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Backup"];
                };
            };
        };
    };
    getBackupPiece: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects everything that was acknowledged before the request began; `local` answers from what the node has, also without a leader. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path: {
                /** @description The `backup` of the answer that began it. */
                backup: components["parameters"]["path-backup"];
                /** @description The piece's number, from 1. */
                piece: components["parameters"]["path-piece"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/octet-stream": unknown;
                };
            };
        };
    };
    listChanges: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects everything that was acknowledged before the request began; `local` answers from what the node has, also without a leader. */
                level?: components["parameters"]["query-level"];
                /** @description `now`, `start` (the oldest change that is kept), or the position of an earlier answer. */
                position?: components["parameters"]["query-position-of-listChanges"];
                /** @description At most so many changes. */
                limit?: components["parameters"]["query-limit-of-listChanges"];
                /** @description Where there is nothing yet, wait so long for it. */
                wait_ms?: components["parameters"]["query-wait_ms"];
                /** @description Only this room. */
                room?: components["parameters"]["query-room"];
                /** @description Only these events, separated by commas. */
                events?: components["parameters"]["query-events"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["ChangePage"];
                };
            };
        };
    };
    getCluster: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects everything that was acknowledged before the request began; `local` answers from what the node has, also without a leader. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Cluster"];
                };
            };
        };
    };
    addNode: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["NewNode"];
            };
        };
        responses: {
            /** @description Begun. */
            202: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Change"];
                };
            };
        };
    };
    removeNode: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The node's id. */
                id: components["parameters"]["path-id-of-removeNode"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done; there is nothing to say. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    takeSnapshot: {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: {
            content: {
                "application/json": components["schemas"]["Nothing"];
            };
        };
        responses: {
            /** @description Begun. */
            202: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Nothing"];
                };
            };
        };
    };
    transferLeadership: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: {
            content: {
                "application/json": components["schemas"]["Transfer"];
            };
        };
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["NewLeader"];
                };
            };
        };
    };
    verifyCluster: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects everything that was acknowledged before the request began; `local` answers from what the node has, also without a leader. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Verification"];
                };
            };
        };
    };
    listGroups: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects everything that was acknowledged before the request began; `local` answers from what the node has, also without a leader. */
                level?: components["parameters"]["query-level"];
                /** @description At most so many. */
                limit?: components["parameters"]["query-limit"];
                /** @description `next_cursor` of the page before. Opaque; belongs to its list. */
                cursor?: components["parameters"]["query-cursor"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["GroupList"];
                };
            };
        };
    };
    getGroup: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects everything that was acknowledged before the request began; `local` answers from what the node has, also without a leader. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path: {
                /** @description The group's name, percent-encoded. */
                group: components["parameters"]["path-group"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Group"];
                };
            };
        };
    };
    putGroup: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The group's name, percent-encoded. */
                group: components["parameters"]["path-group"];
            };
            cookie?: never;
        };
        requestBody?: {
            content: {
                "application/json": components["schemas"]["PutGroup"];
            };
        };
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Group"];
                };
            };
        };
    };
    deleteGroup: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The group's name, percent-encoded. */
                group: components["parameters"]["path-group"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done; there is nothing to say. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    ack: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The group's name, percent-encoded. */
                group: components["parameters"]["path-group"];
            };
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["Acknowledge"];
            };
        };
        responses: {
            /** @description Done; there is nothing to say. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    listDeadLetters: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects everything that was acknowledged before the request began; `local` answers from what the node has, also without a leader. */
                level?: components["parameters"]["query-level"];
                /** @description At most so many. */
                limit?: components["parameters"]["query-limit"];
                /** @description `next_cursor` of the page before. Opaque; belongs to its list. */
                cursor?: components["parameters"]["query-cursor"];
            };
            header?: never;
            path: {
                /** @description The group's name, percent-encoded. */
                group: components["parameters"]["path-group"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["DeadList"];
                };
            };
        };
    };
    requeue: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The group's name, percent-encoded. */
                group: components["parameters"]["path-group"];
            };
            cookie?: never;
        };
        requestBody?: {
            content: {
                "application/json": components["schemas"]["Requeue"];
            };
        };
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Requeued"];
                };
            };
        };
    };
    nack: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The group's name, percent-encoded. */
                group: components["parameters"]["path-group"];
            };
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["Nack"];
            };
        };
        responses: {
            /** @description Done; there is nothing to say. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    nextDeliveries: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The group's name, percent-encoded. */
                group: components["parameters"]["path-group"];
            };
            cookie?: never;
        };
        requestBody?: {
            content: {
                "application/json": components["schemas"]["Next"];
            };
        };
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Deliveries"];
                };
            };
        };
    };
    openDirect: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The user's name, percent-encoded. */
                user: components["parameters"]["path-user"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Room"];
                };
            };
            /** @description Created. */
            201: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Room"];
                };
            };
        };
    };
    getElection: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects everything that was acknowledged before the request began; `local` answers from what the node has, also without a leader. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path: {
                /** @description The election's name, percent-encoded. */
                election: components["parameters"]["path-election"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Election"];
                };
            };
        };
    };
    putCandidate: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The election's name, percent-encoded. */
                election: components["parameters"]["path-election"];
                /** @description The candidate's name, percent-encoded. */
                id: components["parameters"]["path-id-of-putCandidate"];
            };
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["PutCandidate"];
            };
        };
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Election"];
                };
            };
        };
    };
    deleteCandidate: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The election's name, percent-encoded. */
                election: components["parameters"]["path-election"];
                /** @description The candidate's name, percent-encoded. */
                id: components["parameters"]["path-id-of-deleteCandidate"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done; there is nothing to say. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    streamElection: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects everything that was acknowledged before the request began; `local` answers from what the node has, also without a leader. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path: {
                /** @description The election's name, percent-encoded. */
                election: components["parameters"]["path-election"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "text/event-stream": string;
                };
            };
        };
    };
    uploadFile: {
        parameters: {
            query?: {
                /** @description What readers see: 1 to 255 bytes without control characters, slashes and backslashes. */
                name?: components["parameters"]["query-name-of-a-file"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/octet-stream": string;
            };
        };
        responses: {
            /** @description Created. */
            201: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["File"];
                };
            };
        };
    };
    getFile: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects everything that was acknowledged before the request began; `local` answers from what the node has, also without a leader. */
                level?: components["parameters"]["query-level"];
                /** @description A picture that is at most so many pixels wide. */
                width?: components["parameters"]["query-width"];
                /** @description A picture that is at most so many pixels high. */
                height?: components["parameters"]["query-height"];
                /** @description In the place of a token, as `linkFile` made it. */
                link?: components["parameters"]["query-link"];
            };
            header?: never;
            path: {
                /** @description The file's id. */
                file: components["parameters"]["path-file"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "*/*": unknown;
                };
            };
            /** @description The range that was asked for. */
            206: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "*/*": unknown;
                };
            };
        };
    };
    linkFile: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                /** @description The file's id. */
                file: components["parameters"]["path-file"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["FileLink"];
                };
            };
        };
    };
    listHooks: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects everything that was acknowledged before the request began; `local` answers from what the node has, also without a leader. */
                level?: components["parameters"]["query-level"];
                /** @description At most so many. */
                limit?: components["parameters"]["query-limit"];
                /** @description `next_cursor` of the page before. Opaque; belongs to its list. */
                cursor?: components["parameters"]["query-cursor"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["HookList"];
                };
            };
        };
    };
    getHook: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects everything that was acknowledged before the request began; `local` answers from what the node has, also without a leader. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path: {
                /** @description The hook's name, percent-encoded. */
                hook: components["parameters"]["path-hook"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Hook"];
                };
            };
        };
    };
    putHook: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The hook's name, percent-encoded. */
                hook: components["parameters"]["path-hook"];
            };
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["PutHook"];
            };
        };
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["HookWithSecret"];
                };
            };
        };
    };
    deleteHook: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The hook's name, percent-encoded. */
                hook: components["parameters"]["path-hook"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done; there is nothing to say. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    listHookDeliveries: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects everything that was acknowledged before the request began; `local` answers from what the node has, also without a leader. */
                level?: components["parameters"]["query-level"];
                /** @description At most so many. */
                limit?: components["parameters"]["query-limit"];
                /** @description `next_cursor` of the page before. Opaque; belongs to its list. */
                cursor?: components["parameters"]["query-cursor"];
                /** @description Which deliveries. A hook remembers the last 100 that were `delivered`. */
                state?: components["parameters"]["query-state"];
            };
            header?: never;
            path: {
                /** @description The hook's name, percent-encoded. */
                hook: components["parameters"]["path-hook"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["HookDeliveryList"];
                };
            };
        };
    };
    retryHookDelivery: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The hook's name, percent-encoded. */
                hook: components["parameters"]["path-hook"];
                /** @description The delivery's id, which is the position of its change. */
                id: components["parameters"]["path-id"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done; there is nothing to say. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    listLocks: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects everything that was acknowledged before the request began; `local` answers from what the node has, also without a leader. */
                level?: components["parameters"]["query-level"];
                /** @description At most so many. */
                limit?: components["parameters"]["query-limit"];
                /** @description `next_cursor` of the page before. Opaque; belongs to its list. */
                cursor?: components["parameters"]["query-cursor"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["LockList"];
                };
            };
        };
    };
    getLock: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects everything that was acknowledged before the request began; `local` answers from what the node has, also without a leader. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path: {
                /** @description The lock's name, percent-encoded. */
                lock: components["parameters"]["path-lock"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Lock"];
                };
            };
        };
    };
    acquireLock: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The lock's name, percent-encoded. */
                lock: components["parameters"]["path-lock"];
            };
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["AcquireLock"];
            };
        };
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["HeldLock"];
                };
            };
        };
    };
    releaseLock: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
                /** @description The fencing token of the grant. Needed unless `force=true`. */
                token?: components["parameters"]["query-token"];
                /** @description `true`: end all holders. For admins and services; it needs `reason`. */
                force?: components["parameters"]["query-force"];
                /** @description Why the lock is broken. Its holders are told. */
                reason?: components["parameters"]["query-reason"];
            };
            header?: never;
            path: {
                /** @description The lock's name, percent-encoded. */
                lock: components["parameters"]["path-lock"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done; there is nothing to say. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    renewLock: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The lock's name, percent-encoded. */
                lock: components["parameters"]["path-lock"];
            };
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["RenewLock"];
            };
        };
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["HeldLock"];
                };
            };
        };
    };
    streamLock: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects everything that was acknowledged before the request began; `local` answers from what the node has, also without a leader. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path: {
                /** @description The lock's name, percent-encoded. */
                lock: components["parameters"]["path-lock"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "text/event-stream": string;
                };
            };
        };
    };
    getMe: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects everything that was acknowledged before the request began; `local` answers from what the node has, also without a leader. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Me"];
                };
            };
        };
    };
    listBlocked: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects everything that was acknowledged before the request began; `local` answers from what the node has, also without a leader. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["BlockedList"];
                };
            };
        };
    };
    block: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The user's name, percent-encoded. */
                user: components["parameters"]["path-user"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done; there is nothing to say. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    unblock: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The user's name, percent-encoded. */
                user: components["parameters"]["path-user"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done; there is nothing to say. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    listData: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects everything that was acknowledged before the request began; `local` answers from what the node has, also without a leader. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["DataList"];
                };
            };
        };
    };
    getData: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects everything that was acknowledged before the request began; `local` answers from what the node has, also without a leader. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path: {
                /** @description The caller's name for it, percent-encoded. */
                name: components["parameters"]["path-name"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Data"];
                };
            };
        };
    };
    putData: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The caller's name for it, percent-encoded. */
                name: components["parameters"]["path-name"];
            };
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["NewData"];
            };
        };
        responses: {
            /** @description Done; there is nothing to say. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    deleteData: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The caller's name for it, percent-encoded. */
                name: components["parameters"]["path-name"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done; there is nothing to say. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    listDevices: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects everything that was acknowledged before the request began; `local` answers from what the node has, also without a leader. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["DeviceList"];
                };
            };
        };
    };
    putDevice: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The caller's name for the device, percent-encoded. */
                device: components["parameters"]["path-device"];
            };
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["PushTarget"];
            };
        };
        responses: {
            /** @description Done; there is nothing to say. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    deleteDevice: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The caller's name for the device, percent-encoded. */
                device: components["parameters"]["path-device"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done; there is nothing to say. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    listInvitations: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects everything that was acknowledged before the request began; `local` answers from what the node has, also without a leader. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["InvitationList"];
                };
            };
        };
    };
    getNotifications: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects everything that was acknowledged before the request began; `local` answers from what the node has, also without a leader. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["NotificationSettings"];
                };
            };
        };
    };
    putNotifications: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["NotificationSettings"];
            };
        };
        responses: {
            /** @description Done; there is nothing to say. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    getOverview: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects everything that was acknowledged before the request began; `local` answers from what the node has, also without a leader. */
                level?: components["parameters"]["query-level"];
                /** @description At most so many. */
                limit?: components["parameters"]["query-limit"];
                /** @description `next_cursor` of the page before. Opaque; belongs to its list. */
                cursor?: components["parameters"]["query-cursor"];
                /** @description Only this room. */
                room?: components["parameters"]["query-room"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Overview"];
                };
            };
        };
    };
    getPresence: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects everything that was acknowledged before the request began; `local` answers from what the node has, also without a leader. */
                level?: components["parameters"]["query-level"];
                /** @description This user; may be there several times. The answer has those that there are, and no further page. */
                name?: components["parameters"]["query-name"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["PresenceList"];
                };
            };
        };
    };
    putPresence: {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["NewPresence"];
            };
        };
        responses: {
            /** @description Done; there is nothing to say. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    getPushKey: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects everything that was acknowledged before the request began; `local` answers from what the node has, also without a leader. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["PushKey"];
                };
            };
        };
    };
    putReceipts: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["Receipts"];
            };
        };
        responses: {
            /** @description Done; there is nothing to say. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    listRecords: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects everything that was acknowledged before the request began; `local` answers from what the node has, also without a leader. */
                level?: components["parameters"]["query-level"];
                /** @description Only the keys that begin with this. */
                prefix?: components["parameters"]["query-prefix"];
                /** @description At most so many. */
                limit?: components["parameters"]["query-limit"];
                /** @description `next_cursor` of the page before. Opaque; belongs to its list. */
                cursor?: components["parameters"]["query-cursor"];
            };
            header?: never;
            path: {
                /** @description The collection's name, percent-encoded. */
                collection: components["parameters"]["path-collection"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["RecordList"];
                };
            };
        };
    };
    getRecord: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects everything that was acknowledged before the request began; `local` answers from what the node has, also without a leader. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path: {
                /** @description The collection's name, percent-encoded. */
                collection: components["parameters"]["path-collection"];
                /** @description The record's key, percent-encoded. */
                key: components["parameters"]["path-key-of-getRecord"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Record"];
                };
            };
        };
    };
    putRecord: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The collection's name, percent-encoded. */
                collection: components["parameters"]["path-collection"];
                /** @description The record's key, percent-encoded. */
                key: components["parameters"]["path-key-of-putRecord"];
            };
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["PutRecord"];
            };
        };
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Record"];
                };
            };
        };
    };
    deleteRecord: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The collection's name, percent-encoded. */
                collection: components["parameters"]["path-collection"];
                /** @description The record's key, percent-encoded. */
                key: components["parameters"]["path-key-of-deleteRecord"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done; there is nothing to say. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    listReports: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects everything that was acknowledged before the request began; `local` answers from what the node has, also without a leader. */
                level?: components["parameters"]["query-level"];
                /** @description At most so many. */
                limit?: components["parameters"]["query-limit"];
                /** @description `next_cursor` of the page before. Opaque; belongs to its list. */
                cursor?: components["parameters"]["query-cursor"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["ReportList"];
                };
            };
        };
    };
    closeReport: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The number of the report. */
                report: components["parameters"]["path-report"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done; there is nothing to say. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    listRooms: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects everything that was acknowledged before the request began; `local` answers from what the node has, also without a leader. */
                level?: components["parameters"]["query-level"];
                /** @description At most so many. */
                limit?: components["parameters"]["query-limit"];
                /** @description `next_cursor` of the page before. Opaque; belongs to its list. */
                cursor?: components["parameters"]["query-cursor"];
                /** @description `true`: the rooms of everybody. For admins. */
                all?: components["parameters"]["query-all"];
                /** @description `true`: the rooms that anybody may join. */
                public?: components["parameters"]["query-public"];
                /** @description Of these, those with this in name or title. A page may have fewer, and a `next_cursor`. */
                q?: components["parameters"]["query-q"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["RoomList"];
                };
            };
        };
    };
    createRoom: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["NewRoom"];
            };
        };
        responses: {
            /** @description Created. */
            201: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Room"];
                };
            };
        };
    };
    getRoom: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects everything that was acknowledged before the request began; `local` answers from what the node has, also without a leader. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path: {
                /** @description The room's name, percent-encoded. */
                room: components["parameters"]["path-room"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Room"];
                };
            };
        };
    };
    deleteRoom: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The room's name, percent-encoded. */
                room: components["parameters"]["path-room"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done; there is nothing to say. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    updateRoom: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The room's name, percent-encoded. */
                room: components["parameters"]["path-room"];
            };
            cookie?: never;
        };
        /** @description RFC 7396: an absent field stays, null removes, attributes are merged in depth. */
        requestBody: {
            content: {
                "application/json": components["schemas"]["RoomPatch"];
                "application/merge-patch+json": components["schemas"]["RoomPatch"];
            };
        };
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Room"];
                };
            };
        };
    };
    listBans: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects everything that was acknowledged before the request began; `local` answers from what the node has, also without a leader. */
                level?: components["parameters"]["query-level"];
                /** @description At most so many. */
                limit?: components["parameters"]["query-limit"];
                /** @description `next_cursor` of the page before. Opaque; belongs to its list. */
                cursor?: components["parameters"]["query-cursor"];
            };
            header?: never;
            path: {
                /** @description The room's name, percent-encoded. */
                room: components["parameters"]["path-room"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["BanList"];
                };
            };
        };
    };
    ban: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The room's name, percent-encoded. */
                room: components["parameters"]["path-room"];
                /** @description The user's name, percent-encoded. */
                user: components["parameters"]["path-user"];
            };
            cookie?: never;
        };
        requestBody?: {
            content: {
                "application/json": components["schemas"]["NewBan"];
            };
        };
        responses: {
            /** @description Done; there is nothing to say. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    unban: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The room's name, percent-encoded. */
                room: components["parameters"]["path-room"];
                /** @description The user's name, percent-encoded. */
                user: components["parameters"]["path-user"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done; there is nothing to say. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    listIncoming: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects everything that was acknowledged before the request began; `local` answers from what the node has, also without a leader. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path: {
                /** @description The room's name, percent-encoded. */
                room: components["parameters"]["path-room"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["IncomingList"];
                };
            };
        };
    };
    createIncoming: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The room's name, percent-encoded. */
                room: components["parameters"]["path-room"];
            };
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["NewIncoming"];
            };
        };
        responses: {
            /** @description Created. */
            201: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["IncomingWithUrl"];
                };
            };
        };
    };
    deleteIncoming: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The room's name, percent-encoded. */
                room: components["parameters"]["path-room"];
                /** @description The incoming hook's name, percent-encoded. */
                name: components["parameters"]["path-name-of-deleteIncoming"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done; there is nothing to say. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    listInvited: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects everything that was acknowledged before the request began; `local` answers from what the node has, also without a leader. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path: {
                /** @description The room's name, percent-encoded. */
                room: components["parameters"]["path-room"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["InvitedList"];
                };
            };
        };
    };
    invite: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The room's name, percent-encoded. */
                room: components["parameters"]["path-room"];
                /** @description The user's name, percent-encoded. */
                user: components["parameters"]["path-user"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done; there is nothing to say. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    uninvite: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The room's name, percent-encoded. */
                room: components["parameters"]["path-room"];
                /** @description The user's name, percent-encoded. */
                user: components["parameters"]["path-user"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done; there is nothing to say. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    listMembers: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects everything that was acknowledged before the request began; `local` answers from what the node has, also without a leader. */
                level?: components["parameters"]["query-level"];
                /** @description At most so many. */
                limit?: components["parameters"]["query-limit"];
                /** @description `next_cursor` of the page before. Opaque; belongs to its list. */
                cursor?: components["parameters"]["query-cursor"];
            };
            header?: never;
            path: {
                /** @description The room's name, percent-encoded. */
                room: components["parameters"]["path-room"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["MemberList"];
                };
            };
        };
    };
    putMember: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The room's name, percent-encoded. */
                room: components["parameters"]["path-room"];
                /** @description The user's name, percent-encoded. */
                user: components["parameters"]["path-user"];
            };
            cookie?: never;
        };
        requestBody?: {
            content: {
                "application/json": components["schemas"]["PutMember"];
            };
        };
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Member"];
                };
            };
            /** @description Created. */
            201: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Member"];
                };
            };
        };
    };
    removeMember: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The room's name, percent-encoded. */
                room: components["parameters"]["path-room"];
                /** @description The user's name, percent-encoded. */
                user: components["parameters"]["path-user"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done; there is nothing to say. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    listMessages: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects everything that was acknowledged before the request began; `local` answers from what the node has, also without a leader. */
                level?: components["parameters"]["query-level"];
                /** @description At most so many. */
                limit?: components["parameters"]["query-limit"];
                /** @description The messages behind this seq. */
                after?: components["parameters"]["query-after"];
                /** @description The messages up to the one before this seq. */
                before?: components["parameters"]["query-before"];
                /** @description The messages with this seq in the middle. */
                around?: components["parameters"]["query-around"];
                /** @description From the first message by which some message was sent at or after this time. */
                at?: components["parameters"]["query-at"];
                /** @description `reactions`: each message has its `reactions`, as `listReactions` answers them. `replies`: messages that were answered in a thread have `replies`, how many, and `last_reply`, a seq. */
                with?: components["parameters"]["query-with"];
            };
            header?: never;
            path: {
                /** @description The room's name, percent-encoded. */
                room: components["parameters"]["path-room"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["MessagePage"];
                };
            };
        };
    };
    sendMessage: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The room's name, percent-encoded. */
                room: components["parameters"]["path-room"];
            };
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["NewMessage"];
            };
        };
        responses: {
            /** @description Created. */
            201: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Sent"];
                };
            };
        };
    };
    sendBatch: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The room's name, percent-encoded. */
                room: components["parameters"]["path-room"];
            };
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["Batch"];
            };
        };
        responses: {
            /** @description Created. */
            201: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["SentBatch"];
                };
            };
        };
    };
    getMessage: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects everything that was acknowledged before the request began; `local` answers from what the node has, also without a leader. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path: {
                /** @description The room's name, percent-encoded. */
                room: components["parameters"]["path-room"];
                /** @description The message's number in its room. */
                seq: components["parameters"]["path-seq"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Message"];
                };
            };
        };
    };
    redactMessage: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The room's name, percent-encoded. */
                room: components["parameters"]["path-room"];
                /** @description The message's number in its room. */
                seq: components["parameters"]["path-seq"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done; there is nothing to say. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    editMessage: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The room's name, percent-encoded. */
                room: components["parameters"]["path-room"];
                /** @description The message's number in its room. */
                seq: components["parameters"]["path-seq"];
            };
            cookie?: never;
        };
        /** @description RFC 7396: an absent field stays, null removes, attributes are merged in depth. */
        requestBody: {
            content: {
                "application/json": components["schemas"]["MessageEdit"];
                "application/merge-patch+json": components["schemas"]["MessageEdit"];
            };
        };
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Message"];
                };
            };
        };
    };
    pinMessage: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The room's name, percent-encoded. */
                room: components["parameters"]["path-room"];
                /** @description The message's number in its room. */
                seq: components["parameters"]["path-seq"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done; there is nothing to say. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    unpinMessage: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The room's name, percent-encoded. */
                room: components["parameters"]["path-room"];
                /** @description The message's number in its room. */
                seq: components["parameters"]["path-seq"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done; there is nothing to say. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    listReactions: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects everything that was acknowledged before the request began; `local` answers from what the node has, also without a leader. */
                level?: components["parameters"]["query-level"];
                /** @description At most so many. */
                limit?: components["parameters"]["query-limit"];
                /** @description `next_cursor` of the page before. Opaque; belongs to its list. */
                cursor?: components["parameters"]["query-cursor"];
            };
            header?: never;
            path: {
                /** @description The room's name, percent-encoded. */
                room: components["parameters"]["path-room"];
                /** @description The message's number in its room. */
                seq: components["parameters"]["path-seq"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["ReactionList"];
                };
            };
        };
    };
    react: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The room's name, percent-encoded. */
                room: components["parameters"]["path-room"];
                /** @description The message's number in its room. */
                seq: components["parameters"]["path-seq"];
                /** @description An emoji or a short word, percent-encoded. */
                key: components["parameters"]["path-key"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done; there is nothing to say. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    unreact: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The room's name, percent-encoded. */
                room: components["parameters"]["path-room"];
                /** @description The message's number in its room. */
                seq: components["parameters"]["path-seq"];
                /** @description An emoji or a short word, percent-encoded. */
                key: components["parameters"]["path-key"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done; there is nothing to say. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    reportMessage: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The room's name, percent-encoded. */
                room: components["parameters"]["path-room"];
                /** @description The message's number in its room. */
                seq: components["parameters"]["path-seq"];
            };
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["NewReport"];
            };
        };
        responses: {
            /** @description Begun. */
            202: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    listRevisions: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects everything that was acknowledged before the request began; `local` answers from what the node has, also without a leader. */
                level?: components["parameters"]["query-level"];
                /** @description At most so many. */
                limit?: components["parameters"]["query-limit"];
                /** @description `next_cursor` of the page before. Opaque; belongs to its list. */
                cursor?: components["parameters"]["query-cursor"];
            };
            header?: never;
            path: {
                /** @description The room's name, percent-encoded. */
                room: components["parameters"]["path-room"];
                /** @description The message's number in its room. */
                seq: components["parameters"]["path-seq"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["RevisionList"];
                };
            };
        };
    };
    getMessageStatus: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects everything that was acknowledged before the request began; `local` answers from what the node has, also without a leader. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path: {
                /** @description The room's name, percent-encoded. */
                room: components["parameters"]["path-room"];
                /** @description The message's number in its room. */
                seq: components["parameters"]["path-seq"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["MessageStatus"];
                };
            };
        };
    };
    listPins: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects everything that was acknowledged before the request began; `local` answers from what the node has, also without a leader. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path: {
                /** @description The room's name, percent-encoded. */
                room: components["parameters"]["path-room"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["PinList"];
                };
            };
        };
    };
    listReceipts: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects everything that was acknowledged before the request began; `local` answers from what the node has, also without a leader. */
                level?: components["parameters"]["query-level"];
                /** @description At most so many. */
                limit?: components["parameters"]["query-limit"];
                /** @description `next_cursor` of the page before. Opaque; belongs to its list. */
                cursor?: components["parameters"]["query-cursor"];
            };
            header?: never;
            path: {
                /** @description The room's name, percent-encoded. */
                room: components["parameters"]["path-room"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["ReceiptList"];
                };
            };
        };
    };
    putReceipt: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The room's name, percent-encoded. */
                room: components["parameters"]["path-room"];
            };
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["Receipt"];
            };
        };
        responses: {
            /** @description Done; there is nothing to say. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    listRedactions: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects everything that was acknowledged before the request began; `local` answers from what the node has, also without a leader. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path: {
                /** @description The room's name, percent-encoded. */
                room: components["parameters"]["path-room"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["RedactionsList"];
                };
            };
        };
    };
    redactAllOf: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The room's name, percent-encoded. */
                room: components["parameters"]["path-room"];
            };
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["NewRedactions"];
            };
        };
        responses: {
            /** @description Begun. */
            202: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    putRoomSettings: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The room's name, percent-encoded. */
                room: components["parameters"]["path-room"];
            };
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["RoomSettings"];
            };
        };
        responses: {
            /** @description Done; there is nothing to say. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    streamRoom: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects everything that was acknowledged before the request began; `local` answers from what the node has, also without a leader. */
                level?: components["parameters"]["query-level"];
                /** @description The messages behind this seq. */
                after?: components["parameters"]["query-after"];
            };
            header?: never;
            path: {
                /** @description The room's name, percent-encoded. */
                room: components["parameters"]["path-room"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "text/event-stream": string;
                };
            };
        };
    };
    listThreads: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects everything that was acknowledged before the request began; `local` answers from what the node has, also without a leader. */
                level?: components["parameters"]["query-level"];
                /** @description At most so many. */
                limit?: components["parameters"]["query-limit"];
                /** @description `next_cursor` of the page before. Opaque; belongs to its list. */
                cursor?: components["parameters"]["query-cursor"];
            };
            header?: never;
            path: {
                /** @description The room's name, percent-encoded. */
                room: components["parameters"]["path-room"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["ThreadList"];
                };
            };
        };
    };
    getThread: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects everything that was acknowledged before the request began; `local` answers from what the node has, also without a leader. */
                level?: components["parameters"]["query-level"];
                /** @description At most so many. */
                limit?: components["parameters"]["query-limit"];
                /** @description `next_cursor` of the page before. Opaque; belongs to its list. */
                cursor?: components["parameters"]["query-cursor"];
            };
            header?: never;
            path: {
                /** @description The room's name, percent-encoded. */
                room: components["parameters"]["path-room"];
                /** @description The message's number in its room. */
                seq: components["parameters"]["path-seq"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["ThreadPage"];
                };
            };
        };
    };
    readThread: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The room's name, percent-encoded. */
                room: components["parameters"]["path-room"];
                /** @description The message's number in its room. */
                seq: components["parameters"]["path-seq"];
            };
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["ThreadRead"];
            };
        };
        responses: {
            /** @description Done; there is nothing to say. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    putTyping: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                /** @description The room's name, percent-encoded. */
                room: components["parameters"]["path-room"];
            };
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["Typing"];
            };
        };
        responses: {
            /** @description Done; there is nothing to say. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    search: {
        parameters: {
            query: {
                /** @description `linearizable` reflects everything that was acknowledged before the request began; `local` answers from what the node has, also without a leader. */
                level?: components["parameters"]["query-level"];
                /** @description Words that a message must all have, in any case and with any accents; those in double quotes side by side. */
                q: components["parameters"]["query-q-of-search"];
                /** @description Only this room, which may be any that the caller can read. */
                room?: components["parameters"]["query-room-of-search"];
                /** @description Only messages of this user. */
                sender?: components["parameters"]["query-sender"];
                /** @description Only messages sent before this time. */
                before?: components["parameters"]["query-before-of-search"];
                /** @description Only messages sent at this time or later. */
                after?: components["parameters"]["query-after-of-search"];
                /** @description `best`: short messages and those that have the words often come first. */
                order?: components["parameters"]["query-order"];
                /** @description At most so many. */
                limit?: components["parameters"]["query-limit"];
                /** @description `next_cursor` of the page before. Opaque; belongs to its list. */
                cursor?: components["parameters"]["query-cursor"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["SearchPage"];
                };
            };
        };
    };
    listServices: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects everything that was acknowledged before the request began; `local` answers from what the node has, also without a leader. */
                level?: components["parameters"]["query-level"];
                /** @description At most so many. */
                limit?: components["parameters"]["query-limit"];
                /** @description `next_cursor` of the page before. Opaque; belongs to its list. */
                cursor?: components["parameters"]["query-cursor"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["ServiceList"];
                };
            };
        };
    };
    getService: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects everything that was acknowledged before the request began; `local` answers from what the node has, also without a leader. */
                level?: components["parameters"]["query-level"];
                /** @description `true`: leave out the instances that are `critical`. */
                healthy?: components["parameters"]["query-healthy"];
                /** @description Of an earlier answer: wait up to `wait_ms` for the service to change after it. */
                position?: components["parameters"]["query-position-of-getService"];
                /** @description Where there is nothing yet, wait so long for it. */
                wait_ms?: components["parameters"]["query-wait_ms"];
            };
            header?: never;
            path: {
                /** @description The service's name, percent-encoded. */
                service: components["parameters"]["path-service"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Service"];
                };
            };
        };
    };
    putInstance: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The service's name, percent-encoded. */
                service: components["parameters"]["path-service"];
                /** @description The instance's name, percent-encoded. */
                instance: components["parameters"]["path-instance"];
            };
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["PutInstance"];
            };
        };
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Instance"];
                };
            };
        };
    };
    deleteInstance: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The service's name, percent-encoded. */
                service: components["parameters"]["path-service"];
                /** @description The instance's name, percent-encoded. */
                instance: components["parameters"]["path-instance"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done; there is nothing to say. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    listSessions: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects everything that was acknowledged before the request began; `local` answers from what the node has, also without a leader. */
                level?: components["parameters"]["query-level"];
                /** @description Whose; the caller's without it. Those of others are for admins and root. */
                user?: components["parameters"]["query-user"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["SessionList"];
                };
            };
        };
    };
    signIn: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["SignIn"];
            };
        };
        responses: {
            /** @description Created. */
            201: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Session"];
                };
            };
        };
    };
    signOut: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done; there is nothing to say. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    endSession: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
                /** @description Whose; the caller's without it. Those of others are for admins and root. */
                user?: components["parameters"]["query-user"];
            };
            header?: never;
            path: {
                /** @description The session's number. */
                session: components["parameters"]["path-session"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done; there is nothing to say. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    streamAll: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects everything that was acknowledged before the request began; `local` answers from what the node has, also without a leader. */
                level?: components["parameters"]["query-level"];
                /** @description Everything behind it; without it, from now on. */
                position?: components["parameters"]["query-position"];
                /** @description Up to 500 users whose `presence` events are to come too. */
                presence?: components["parameters"]["query-presence"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "text/event-stream": string;
                };
            };
        };
    };
    sync: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects everything that was acknowledged before the request began; `local` answers from what the node has, also without a leader. */
                level?: components["parameters"]["query-level"];
                /** @description Everything behind it; without it, from now on. */
                position?: components["parameters"]["query-position"];
                /** @description Where there is nothing yet, wait so long for it. */
                wait_ms?: components["parameters"]["query-wait_ms"];
                /** @description Up to 500 users whose `presence` events are to come too. */
                presence?: components["parameters"]["query-presence"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Sync"];
                };
            };
        };
    };
    transact: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["Txn"];
            };
        };
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["TxnOutcome"];
                };
            };
        };
    };
    getUnread: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects everything that was acknowledged before the request began; `local` answers from what the node has, also without a leader. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["AllUnread"];
                };
            };
        };
    };
    listUsers: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects everything that was acknowledged before the request began; `local` answers from what the node has, also without a leader. */
                level?: components["parameters"]["query-level"];
                /** @description At most so many. */
                limit?: components["parameters"]["query-limit"];
                /** @description `next_cursor` of the page before. Opaque; belongs to its list. */
                cursor?: components["parameters"]["query-cursor"];
                /** @description This user; may be there several times. The answer has those that there are, and no further page. */
                name?: components["parameters"]["query-name"];
                /** @description The user with this id; the same, also together with `name`. */
                id?: components["parameters"]["query-id"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["UserList"];
                };
            };
        };
    };
    createUser: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["NewUser"];
            };
        };
        responses: {
            /** @description Created. */
            201: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["User"];
                };
            };
        };
    };
    getUser: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects everything that was acknowledged before the request began; `local` answers from what the node has, also without a leader. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path: {
                /** @description The user's name, percent-encoded. */
                user: components["parameters"]["path-user"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["User"];
                };
            };
        };
    };
    deleteUser: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The user's name, percent-encoded. */
                user: components["parameters"]["path-user"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done; there is nothing to say. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    updateUser: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The user's name, percent-encoded. */
                user: components["parameters"]["path-user"];
            };
            cookie?: never;
        };
        /** @description RFC 7396: an absent field stays, null removes, attributes are merged in depth. */
        requestBody: {
            content: {
                "application/json": components["schemas"]["UserPatch"];
                "application/merge-patch+json": components["schemas"]["UserPatch"];
            };
        };
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["User"];
                };
            };
        };
    };
    listIdentities: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects everything that was acknowledged before the request began; `local` answers from what the node has, also without a leader. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path: {
                /** @description The user's name, percent-encoded. */
                user: components["parameters"]["path-user"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["IdentityList"];
                };
            };
        };
    };
    addIdentity: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The user's name, percent-encoded. */
                user: components["parameters"]["path-user"];
            };
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["NewIdentity"];
            };
        };
        responses: {
            /** @description Done; there is nothing to say. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    removeIdentity: {
        parameters: {
            query: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
                /** @description The claim `iss` of its tokens. */
                issuer: components["parameters"]["query-issuer"];
                /** @description The claim `sub`. */
                subject: components["parameters"]["query-subject"];
            };
            header?: never;
            path: {
                /** @description The user's name, percent-encoded. */
                user: components["parameters"]["path-user"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Done; there is nothing to say. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    setPassword: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The user's name, percent-encoded. */
                user: components["parameters"]["path-user"];
            };
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["NewPassword"];
            };
        };
        responses: {
            /** @description Done; there is nothing to say. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    allowPassword: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The user's name, percent-encoded. */
                user: components["parameters"]["path-user"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Created. */
            201: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["PasswordToken"];
                };
            };
        };
    };
    openSession: {
        parameters: {
            query?: {
                /** @description Where a follower would forward the request to the leader: answer 307 with the leader's URL instead. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The user's name, percent-encoded. */
                user: components["parameters"]["path-user"];
            };
            cookie?: never;
        };
        requestBody?: {
            content: {
                "application/json": components["schemas"]["OpenSession"];
            };
        };
        responses: {
            /** @description Created. */
            201: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Session"];
                };
            };
        };
    };
    openSocket: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects everything that was acknowledged before the request began; `local` answers from what the node has, also without a leader. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: never;
    };
}
