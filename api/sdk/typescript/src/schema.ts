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
         * Start a backup
         * @description For root. The responding node holds a copy of its current state and serves it in pieces. The node keeps the copy for at most a day, and at most ten minutes after your last request. A full disk or a restart also discards the copy. If the copy is gone, start a new backup. A node holds at most two backups at a time.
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
    "/v1/backup/{backup}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Show the progress of a backup's integrity check
         * @description For root. Ask the node that started the backup. Do not rely on a downloaded backup until its check has finished.
         */
        get: operations["getBackupCheck"];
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
         * Download a piece of a backup
         * @description For root. Ask the node that started the backup. Pieces can be requested repeatedly and in any order.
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
    "/v1/calls/ice": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Show the STUN and TURN servers
         * @description For participants of the room's call. The TURN credentials are valid for 10 minutes.
         */
        get: operations["getIceServers"];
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
         * Read the store's changes, in order
         * @description For admins and services. To continue, repeat the request with the returned `position`. If `more` is true, further changes may already be waiting.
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
    "/v1/checks": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List the checks that messages must pass
         * @description For admins and root.
         */
        get: operations["listChecks"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/checks/{check}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        /**
         * Have an external server check messages before they are stored
         * @description For admins. Messages from admins and services are not checked, but an admin's messages from a Matrix client are. A check also gets other texts that users are shown, such as titles and previews of links. Changing a check keeps the secret that signs its requests.
         */
        put: operations["putCheck"];
        post?: never;
        /**
         * Delete a check
         * @description For admins and root.
         */
        delete: operations["deleteCheck"];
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
         * @description Works without a quorum. Not for guests.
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
    "/v1/cluster/auth": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Show whether all nodes must require authentication
         * @description For admins and root.
         */
        get: operations["getAuthRule"];
        /**
         * Allow or forbid nodes that run without `--auth on`
         * @description For admins and root. A node without `--auth on` lets anybody act as root, the administrator.
         */
        put: operations["setAuthRule"];
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/cluster/backups": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Show the schedule of backups, and what can be restored
         * @description For admins and root.
         */
        get: operations["getBackups"];
        /**
         * Make the cluster back itself up
         * @description For root. Every running voting node must be able to reach the directory or bucket in `place`. These nodes must all have the same key in `--backup-key-file`.
         */
        put: operations["scheduleBackups"];
        post?: never;
        /**
         * End the schedule of backups
         * @description For root. Existing backups are not deleted.
         */
        delete: operations["unscheduleBackups"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/cluster/doctor": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List the problems of the cluster
         * @description For admins and root. The node runs the checks of `quorate doctor` on all nodes. The findings are in English.
         */
        get: operations["examineCluster"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/cluster/erase": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Show each node's progress in erasing deleted data
         * @description For admins and root.
         */
        get: operations["getDiskErasure"];
        put?: never;
        /**
         * Erase deleted data from the disks of all nodes
         * @description For admins and root. Runs in the background. `GET /v1/cluster/erase` shows the progress.
         */
        post: operations["eraseDisks"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/cluster/files": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Show where files are kept
         * @description For admins and root.
         */
        get: operations["getFileStore"];
        /**
         * Choose where files are kept
         * @description For root. If you choose an S3 bucket, every running node must be able to use it. The files then move in the background, and `GET /v1/cluster/files` shows the progress.
         */
        put: operations["setFileStore"];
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
         * Start adding or replacing a node
         * @description For admins and root. `GET /v1/cluster` shows the progress.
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
        /**
         * Remove a node
         * @description For admins and root.
         */
        delete: operations["removeNode"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/cluster/nodes/{id}/promote": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Start promoting a read replica to a voting member
         * @description For admins and root. Refused unless the replica is up to date, has all uploaded files and has a short round-trip time to the leader.
         */
        post: operations["promoteReplica"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/cluster/nodes/{id}/refill": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Start replacing a node's data with a healthy copy
         * @description For admins and root. The node stops serving its own data, and gets a copy from the leader or from the node in `from`.
         */
        post: operations["refillNode"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/cluster/prefer": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Choose the nodes that should lead
         * @description For admins and root. Leadership moves to one of these nodes once that node is healthy. The response does not wait for the move.
         */
        post: operations["preferLeaders"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/cluster/replicas": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Start adding or replacing a read replica
         * @description For admins and root. A read replica serves clients like any other node, but never votes. To replace an existing replica, give its id in `replaces`.
         */
        post: operations["addReplica"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/cluster/skip": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Skip a write in the Raft log that the nodes cannot apply
         * @description For root. The cluster usually skips a failing write by itself. In some cases the cluster waits for this request instead, for example if a client may have been told that the write succeeded.
         */
        post: operations["skipCommand"];
        delete?: never;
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
        /**
         * Start a snapshot on the node that receives the request
         * @description For admins and root.
         */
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
         * Transfer leadership
         * @description For admins and root. The node in `to` becomes the leader. Without `to`, another voting node is chosen. Responds once that node leads.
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
         * @description For admins and root. Each node hashes its whole state at the same log entry. Hashing a large state can take longer than the default time-out.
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
        /**
         * List the consumer groups
         * @description For admins and services.
         */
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
        /**
         * Read a group's settings and progress
         * @description For admins and services, and for the bot that owns the group.
         */
        get: operations["getGroup"];
        /**
         * Create a group, or replace its settings
         * @description For admins and services, and for a bot whose user name is the group's name. If you give `position`, an existing group continues from there and drops its unacknowledged deliveries.
         */
        put: operations["putGroup"];
        post?: never;
        /**
         * Delete a group
         * @description For admins and services, and for the bot that owns the group.
         */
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
         * @description For admins and services, and for the bot that owns the group. Safe to repeat. `X-Quorate-Late` counts the deliveries that were no longer waiting for an acknowledgement.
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
        /**
         * List dead letters: changes whose delivery failed too often
         * @description For admins and services, and for the bot that owns the group.
         */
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
         * @description For admins and services, and for the bot that owns the group. Without `positions`, requeues the oldest 1,000. Requeues fewer if the group would otherwise exceed its limit of pending changes.
         */
        post: operations["requeue"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/consumers/{group}/extend": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Ask for more time to acknowledge deliveries
         * @description For admins and services, and for the bot that owns the group. Safe to repeat. The extension also applies to this consumer's other deliveries from the same rooms.
         */
        post: operations["extendDeliveries"];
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
         * Return deliveries for a retry
         * @description For admins and services, and for the bot that owns the group. Safe to repeat. To keep each room's order, the deliveries that followed in the same room are retried too.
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
         * @description For admins and services, and for the bot that owns the group. A retry with the same `Idempotency-Key` gets the same deliveries, as long as they still wait for an acknowledgement.
         */
        post: operations["nextDeliveries"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/deletions": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List the deleted rooms and users that can still be restored
         * @description For admins and root.
         */
        get: operations["listDeletions"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/deletions/{deletion}/undelete": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Bring a deleted room or user back
         * @description For admins and root.
         */
        post: operations["undelete"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/direct": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        /**
         * Open the direct chat with several users
         * @description The same people always get the same room. Returns 201 if it is new. With one other user, it is the direct room with that user. With more, it has `group_chat: true`. Needs cluster version 7.
         */
        put: operations["openGroupChat"];
        post?: never;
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
         * Open the direct room with a user
         * @description Creates the room and returns 201 if it does not exist yet.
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
        /** Show an election's leader and candidates */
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
         * Become a candidate, or renew a candidacy
         * @description The earliest candidate is the leader. Repeat the request every third of `ttl_ms`. A write with `If-Lock: ELECTION;token=N` is applied only while the leader has that token.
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
         * @description The response is a stream of Server-Sent Events. It sends the current state at once, and again after each change. Intermediate states may be skipped. While nothing changes, the stream sends an SSE comment line every 10 s.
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
    "/v1/emoji": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /** List the custom emoji, or look up names */
        get: operations["listEmoji"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/emoji/{emoji}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        /**
         * Add a custom emoji or an alias
         * @description For all users but guests. Anybody who has the picture's URL can then see it.
         */
        put: operations["addEmoji"];
        post?: never;
        /**
         * Delete a custom emoji or an alias
         * @description For its maker and for admins. An emoji takes its aliases along.
         */
        delete: operations["deleteEmoji"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/erasure-requests": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List the people who wait to be erased
         * @description For admins and root.
         */
        get: operations["listErasureRequests"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/erasure-requests/{user}": {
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
         * Decline a request to be erased
         * @description For admins and root. The person sees that it was declined, and may ask again.
         */
        delete: operations["declineErasureRequest"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/erasure-requests/{user}/approve": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Erase a user who has asked for it
         * @description For admins and root. `GET /v1/erasures` shows the progress.
         */
        post: operations["approveErasureRequest"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/erasures": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List the users whose data is being erased or has been erased
         * @description For admins and root.
         */
        get: operations["listErasures"];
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
         * @description The body is the file. A file is deleted once no message or avatar has used it for a day.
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
         * Download a file, a range of it, or a scaled-down picture
         * @description Allowed for the uploader, admins, and readers of a message with this file. All who may see a user can also download that user's avatar.
         */
        get: operations["getFile"];
        put?: never;
        post?: never;
        /**
         * Delete a file
         * @description For its uploader and for admins. Messages to which the file is attached show it as `removed`.
         */
        delete: operations["deleteFile"];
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
         * Create a download link that needs no token
         * @description The link is valid on every node for up to 15 minutes, as long as the caller may read the file.
         */
        post: operations["linkFile"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/hand-overs/{ticket}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Take the data that a page has left
         * @description Needs no token. A ticket works once.
         */
        get: operations["takeHandOver"];
        put?: never;
        post?: never;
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
        /**
         * Read a hook's settings and progress
         * @description For admins and services, and for the user who made the hook.
         */
        get: operations["getHook"];
        /**
         * Create or update a hook that posts changes to a URL
         * @description For admins and services, and for a room's owner if `room` is set. Updating a paused hook resumes it. An update usually keeps the hook's signing secret. The hook gets a new secret if an admin or a service updates a hook that belongs to an ordinary user.
         */
        put: operations["putHook"];
        post?: never;
        /**
         * Delete a hook
         * @description For admins and services, and for the user who made the hook.
         */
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
        /**
         * List a hook's deliveries
         * @description For admins and services, and for the user who made the hook.
         */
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
         * @description For admins and services, and for the user who made the hook. If the delivery is still pending, its next attempt is made without further delay.
         */
        post: operations["retryHookDelivery"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/invite-links": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List the caller's open invite links
         * @description Newest first. Admins get the links of all users.
         */
        get: operations["listInviteLinks"];
        put?: never;
        /**
         * Make an invite link
         * @description For admins, and for users whom `/v1/policy/invites` allows to invite. The link's token is shown only once.
         */
        post: operations["createInviteLink"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/invite-links/accept": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Join the rooms of an invite link
         * @description The caller's role does not change. The request counts as a use of the link only if it adds the caller to a room, or if the link was mailed to the caller. It then confirms that address.
         */
        post: operations["acceptInviteLink"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/invite-links/mail": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Send an invite link by e-mail
         * @description An admin's invitation opens the account that an admin or an import has made for the address, if nobody uses it yet. Admins get `already_exists` if the address has any other account. Other callers do not learn whether the address has an account.
         */
        post: operations["mailInviteLink"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/invite-links/preview": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Show the role and rooms that an invite link offers
         * @description Needs no sign-in, and does not count as a use of the link. A link that does not work gets 404.
         */
        post: operations["previewInviteLink"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/invite-links/recipients": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Find the e-mail addresses in a list of people
         * @description For those who may invite. It sends nothing. A list that cannot be read gets 422 with the cause.
         */
        post: operations["readRecipients"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/invite-links/sign-up": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Sign up with an invite link
         * @description Needs no sign-in, and works while sign-up is closed. The request creates no session, so sign in afterwards.
         */
        post: operations["signUpWithLink"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/invite-links/waiting": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List imported people who cannot sign in
         * @description For admins and root. Returns up to 4000 people who can be invited by e-mail. Leaves out those who already have an open invitation from an admin.
         */
        get: operations["listWaitingPeople"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/invite-links/{id}": {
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
         * Revoke an invite link
         * @description For its maker and admins.
         */
        delete: operations["revokeInviteLink"];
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
         * Acquire a lock, or wait for it
         * @description Waiters get the lock in order of arrival. `wait_ms` is added to the request's time-out. To find out until when you hold the lock, add `expires_in_ms` to the time at which you sent the request. A write with `If-Lock: NAME;token=N` is applied only while the lock is held with that token.
         */
        put: operations["acquireLock"];
        post?: never;
        /** Release a lock, or take it away from its holders */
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
        /** Renew a lock */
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
         * @description The response is a stream of Server-Sent Events. It sends the current state at once, and again after each change. Intermediate states may be skipped. While nothing changes, the stream sends an SSE comment line every 10 s.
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
    "/v1/mail": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Tell whether the cluster sends e-mail
         * @description Needs no token.
         */
        get: operations["getMailSupport"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/mail/password-resets": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Mail a link that sets a new password
         * @description Needs no sign-in. The answer does not tell whether a mail is sent.
         */
        post: operations["requestPasswordReset"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/mail/recent": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List recent mails, and what has become of them
         * @description For admins and root. Newest first. A page may be short although more follow.
         */
        get: operations["listRecentMails"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/mail/resume": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Try the waiting mails at once
         * @description For admins and root. Ends the pauses that the SMTP server's refusals have caused.
         */
        post: operations["resumeMail"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/mail/server": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Show the SMTP server
         * @description For admins and root.
         */
        get: operations["getMailServer"];
        /**
         * Set the SMTP server
         * @description For admins and root. Replaces the whole setting with its secrets, and ends all pauses.
         */
        put: operations["putMailServer"];
        post?: never;
        /**
         * Turn e-mail off
         * @description For admins and root. Drops unsent mails, and invalidates the links in mails that were already sent.
         */
        delete: operations["deleteMailServer"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/mail/test": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Send a test mail
         * @description For admins and root. If the mail cannot be sent, the response is 409 and says why. With a slow server, it can take over two minutes.
         */
        post: operations["testMail"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/mail/unsubscribe/{token}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /** Redirect to the page for unsubscribing from mails about unread messages */
        get: operations["openUnsubscribe"];
        put?: never;
        /**
         * Unsubscribe from digests (mails about unread messages)
         * @description Needs no sign-in, and ignores the body (RFC 8058).
         */
        post: operations["unsubscribe"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/matrix": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /** Show whether the API for Matrix clients is enabled */
        get: operations["getMatrix"];
        put?: never;
        /**
         * Enable the API for Matrix clients
         * @description For admins and root. This cannot be undone. The existing rooms are prepared in the background, and `GET /v1/matrix` shows the progress.
         */
        post: operations["enableMatrix"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/matrix/apps": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List the sessions of Matrix apps, and the blocked apps
         * @description For admins and root. Clients that signed in with a password are not listed.
         */
        get: operations["listMatrixApps"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/matrix/apps/{app}/block": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        /**
         * Block a Matrix app
         * @description For admins and root. The apps at this address and its subdomains are signed out, lose their devices, and cannot sign in by OAuth or single sign-on. At most 200 addresses can be blocked.
         */
        put: operations["blockMatrixApp"];
        post?: never;
        /**
         * Unblock a Matrix app
         * @description For admins and root. The sessions that the block has ended do not come back.
         */
        delete: operations["unblockMatrixApp"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/matrix/services": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List the application services
         * @description For admins and root.
         */
        get: operations["listAppServices"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/matrix/services/{service}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        /**
         * Register an application service, such as a bridge
         * @description For admins. The service can then act as any user whose Matrix id matches its `namespaces`.
         */
        put: operations["putAppService"];
        post?: never;
        /**
         * Remove an application service
         * @description For admins. The service's users and rooms stay.
         */
        delete: operations["deleteAppService"];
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
         * Show who the caller is
         * @description Returns the user identified by the token or `X-Quorate-User`, or `root` for the administrator.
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
    "/v1/me/assistants": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List the caller's assistants
         * @description These have been connected to `/mcp`. They are also listed while that is turned off.
         */
        get: operations["listAssistants"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/me/assistants/{assistant}": {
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
         * Disconnect an assistant
         * @description Its tokens are refused from then on. Its messages stay.
         */
        delete: operations["disconnectAssistant"];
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
        /** List the users that the caller has blocked */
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
         * @description A blocked user cannot mention the caller by name. Unless they are an admin, they also cannot send the caller direct messages or invitations, or see the caller's presence.
         */
        put: operations["block"];
        post?: never;
        /** Unblock a user */
        delete: operations["unblock"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/me/confirmation": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Prove the caller's identity again, before a sensitive change
         * @description Send a second factor, or the password if the user has no second factor. The proof is valid in this session for five minutes. Call this route after an error whose `cause` is `confirmation`, then repeat the refused request. A wrong code gets 403.
         */
        post: operations["confirmSession"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/me/confirmation/begin": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /** Get a passkey challenge for proving the caller's identity again */
        post: operations["beginConfirmation"];
        delete?: never;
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
        /** List the names of the caller's private values */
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
        /** Read a private value */
        get: operations["getData"];
        /**
         * Store a private value
         * @description The value can be any JSON except null, up to 64 KiB. Each user can store 100 values and 1 MiB in total. Admins see the values only in an export of the user.
         */
        put: operations["putData"];
        post?: never;
        /** Delete a private value */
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
        /** List the caller's push devices */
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
         * Register a device for notifications
         * @description Give `url`, `web_push` or `phone`. A user may have up to 20 devices. By default, a device is removed when the session that registered it ends. `exclusive` and `at_least_once` need cluster version 5. `phone` and `secret` need version 6, and `all_events` needs version 7.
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
    "/v1/me/email": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /** Show the caller's e-mail address */
        get: operations["getOwnEmail"];
        /**
         * Mail a confirmation link to the caller's new e-mail address
         * @description The present address stays until the new one is confirmed.
         */
        put: operations["changeEmail"];
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/me/email/confirm": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /** Confirm the caller's e-mail address */
        post: operations["confirmEmail"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/me/email/digests": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        /** Turn on the caller's mails about unread messages */
        put: operations["startDigests"];
        post?: never;
        /** Turn off the caller's mails about unread messages */
        delete: operations["stopDigests"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/me/erasure": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /** Show whether you may erase your account, and your request */
        get: operations["getOwnErasure"];
        put?: never;
        /**
         * Erase your account, or ask the admins to
         * @description This cannot be undone. The policy's `self_erasure` must allow it, and the session must have begun or been confirmed in the last five minutes. Keys and apps are refused. Once the erasure has begun, a repeated request gets 401.
         */
        post: operations["eraseMe"];
        /** Take back your request to be erased */
        delete: operations["withdrawErasureRequest"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/me/hand-over": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Leave data for a page that moves to this node
         * @description The chat page uses this when its own node has left the cluster. Only the node that receives the request keeps the data, in memory, for a minute.
         */
        post: operations["leaveHandOver"];
        delete?: never;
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
        /** List the room invitations that the caller has received */
        get: operations["listInvitations"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/me/mentions": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List the caller's mentions in all rooms
         * @description Newest first. Continue while there is a `next_cursor`, even if a page is not full.
         */
        get: operations["listMentions"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/me/notes": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        /**
         * Open the caller's notes
         * @description The notes are a private room whose only member is the caller. Returns 201 if the room is new.
         */
        put: operations["openNotes"];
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
        /** Read the caller's notification settings */
        get: operations["getNotifications"];
        /** Set the caller's notification settings */
        put: operations["putNotifications"];
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/me/notifications/preferences": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Read the caller's pause, keywords and language
         * @description Needs cluster version 7.
         */
        get: operations["getNotificationPreferences"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        /**
         * Change the caller's pause, keywords or language
         * @description Fields that are left out stay as they are. Needs cluster version 7.
         */
        patch: operations["updateNotificationPreferences"];
        trace?: never;
    };
    "/v1/me/passkeys": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /** List the caller's passkeys */
        get: operations["listPasskeys"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/me/passkeys/begin": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Get a challenge for a new passkey
         * @description You may have to prove your identity first, with `POST /v1/me/confirmation`.
         */
        post: operations["beginPasskey"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/me/passkeys/finish": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /** Add a passkey of the caller */
        post: operations["addPasskey"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/me/passkeys/{id}": {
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
         * Remove one of the caller's passkeys
         * @description You may have to prove your identity first, with `POST /v1/me/confirmation`.
         */
        delete: operations["removePasskey"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/me/password": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        /**
         * Change the caller's password
         * @description Ends the caller's other sessions, and revokes the caller's API keys. If the old password is wrong, the response is 403.
         */
        put: operations["changePassword"];
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/me/recovery-codes": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Replace the caller's recovery codes
         * @description You may have to prove your identity first, with `POST /v1/me/confirmation`.
         */
        post: operations["replaceRecoveryCodes"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/me/reminders": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /** List the caller's reminders */
        get: operations["listReminders"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/me/reminders/{name}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        /**
         * Set a reminder, or change one
         * @description It is a scheduled message to the caller's notes. With `about`, it arrives as a forward.
         */
        put: operations["putReminder"];
        post?: never;
        /** Cancel a reminder */
        delete: operations["cancelReminder"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/me/scheduled": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /** List the caller's scheduled messages */
        get: operations["listScheduled"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/me/scheduled/{name}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        /**
         * Schedule a message, or change a scheduled one
         * @description Returns 409 if the message with this name was already sent to the room.
         */
        put: operations["putScheduled"];
        post?: never;
        /** Cancel a scheduled message */
        delete: operations["cancelScheduled"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/me/threads": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List the threads that the caller follows
         * @description Sorted by the latest reply, newest first. Continue while there is a `next_cursor`, even if a page is not full. With `unread=true`, lists only the threads that have unread replies.
         */
        get: operations["listFollowedThreads"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/me/totp": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        /**
         * Make an authenticator app the caller's second factor
         * @description It replaces an earlier app. You may have to prove your identity first, with `POST /v1/me/confirmation`.
         */
        put: operations["putTotp"];
        post?: never;
        /**
         * Remove the caller's authenticator app
         * @description You may have to prove your identity first, with `POST /v1/me/confirmation`.
         */
        delete: operations["removeTotp"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/me/totp/begin": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Get a secret for an authenticator app
         * @description The secret is not stored until you send it to `PUT /v1/me/totp`. You may have to prove your identity first, with `POST /v1/me/confirmation`.
         */
        post: operations["beginTotp"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/nodes": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List the URLs of the nodes
         * @description Needs no token. Ask again when the header `X-Quorate-Node-List` of a response changes.
         */
        get: operations["listNodes"];
        put?: never;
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
         * @description Includes each room's last message. To receive later changes, pass the response's `position` to `/v1/stream`. All pages have the same `position`.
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
    "/v1/pictures/{file}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Download the picture of an emoji, or the team's logo
         * @description Needs no token. A browser may keep the picture for a day.
         */
        get: operations["getPicture"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/policy": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Show what users and guests may do
         * @description For admins and root.
         */
        get: operations["getPolicy"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        /**
         * Change what users and guests may do
         * @description For admins and root. The change applies at once, also to open sessions.
         */
        patch: operations["updatePolicy"];
        trace?: never;
    };
    "/v1/policy/advice": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List where the policy is lax
         * @description For admins and root. Compares the policy with the values for a company. To set those values, send the answer's `patch` to `PATCH /v1/policy`.
         */
        get: operations["getPolicyAdvice"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        /**
         * Dismiss advice on the policy, or bring it back
         * @description For admins and root. Dismissed advice stays in the list, but is left out of its `patch`.
         */
        patch: operations["changePolicyAdvice"];
        trace?: never;
    };
    "/v1/policy/dependents": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List what `strict_grants` would end
         * @description For admins and root. These are the passwords, identities and roles that former admins have set, and what was made with a key or by an admin that is gone. The list is empty if the field is on. A page may be short or empty, so go on while it has a `next_cursor`.
         */
        get: operations["listPolicyDependents"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/policy/invites": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Show who may invite people, and which rooms new users join
         * @description For admins and root.
         */
        get: operations["getInvitePolicy"];
        /**
         * Set who may invite people, and which rooms new users join
         * @description For admins and root.
         */
        put: operations["setInvitePolicy"];
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/policy/takeover": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Take over what former admins have set
         * @description For admins and root. Their passwords, identities and roles then depend on you, so they stay when you turn `strict_grants` on. It is refused (409) if your own role goes back to a former admin, and another admin could take over. It is safe to repeat.
         */
        post: operations["takeOverFromFormerAdmins"];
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
        /**
         * Show the presence of users
         * @description Leaves out unknown users and, except for admins, users who have blocked the caller.
         */
        get: operations["getPresence"];
        /**
         * Set the caller's presence
         * @description A user with an open feed is online automatically. The state that you set lasts while the user has an open feed, and up to a minute longer.
         */
        put: operations["putPresence"];
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/previews": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Show whether links get previews
         * @description For admins and root.
         */
        get: operations["getPreviewSettings"];
        /**
         * Turn previews of links on or off
         * @description For admins and root.
         */
        put: operations["setPreviewSettings"];
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/push/apps": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List the mobile apps that have push credentials
         * @description For admins and root.
         */
        get: operations["listPushApps"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/push/apps/{app}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        /**
         * Store the push credentials of a mobile app
         * @description For admins. Give `firebase` or `apple`. The private key in these credentials cannot be read back.
         */
        put: operations["putPushApp"];
        post?: never;
        /**
         * Delete the credentials of an app
         * @description For admins and root.
         */
        delete: operations["deletePushApp"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/push/apps/{app}/test": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Send a test notification to a phone
         * @description For admins and root.
         */
        post: operations["testPushApp"];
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
        /** Read the public key for Web Push subscriptions */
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
         * Set how far the caller has read several rooms
         * @description Up to 500 rooms per request. Rooms that the caller is not a member of are skipped.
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
         * @description For admins and services. Sorted by key. Each page is read from one consistent state.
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
        /**
         * Read a record
         * @description For admins and services.
         */
        get: operations["getRecord"];
        /**
         * Create or replace a record
         * @description For admins and services. Every write gets a new revision, even if the value is unchanged.
         */
        put: operations["putRecord"];
        post?: never;
        /**
         * Delete a record
         * @description For admins and services.
         */
        delete: operations["deleteRecord"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/removals/{user_id}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Show what is left of a user
         * @description For admins and root. The user may have been deleted.
         */
        get: operations["getRemoval"];
        put?: never;
        post?: never;
        delete?: never;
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
         * List the open reports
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
        /**
         * Close a report
         * @description For admins and root.
         */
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
         * @description The creator becomes the owner, except for root, which is never a member of a room.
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
    "/v1/rooms/{room}/access": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List what leads into a room
         * @description For the room's owners, admins and root.
         */
        get: operations["listRoomAccess"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/rooms/{room}/access/{entry}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        /**
         * Let logins give a room again
         * @description People get the room at their next sign-in.
         */
        put: operations["allowRoomAccess"];
        post?: never;
        /**
         * End one thing that leads into a room
         * @description The members stay. An invite link loses only this room.
         */
        delete: operations["endRoomAccess"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/rooms/{room}/archive": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        /**
         * Archive a room
         * @description For its owners and for admins. Nobody can send, edit, react or pin in an archived room. People can still read, join, leave and redact. A direct room cannot be archived.
         */
        put: operations["archiveRoom"];
        post?: never;
        /** Unarchive a room */
        delete: operations["unarchiveRoom"];
        options?: never;
        head?: never;
        patch?: never;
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
         * Ban a user from a room
         * @description Owners and moderators may ban non-members and ordinary members, except in a direct room. In a room that a Matrix client created, Matrix's power levels decide who may ban. A banned user can neither read nor write in the room, even if it is public. A ban does not stop an admin.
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
    "/v1/rooms/{room}/calls": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Start a call
         * @description If a call is already running in the room, you join that call instead. Safe to repeat with the same `peer`.
         */
        post: operations["startCall"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/rooms/{room}/calls/{seq}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /** Show a running call */
        get: operations["getCall"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/rooms/{room}/calls/{seq}/decline": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Decline a call
         * @description Stops the ringing on all of your devices. Safe to repeat.
         */
        post: operations["declineCall"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/rooms/{room}/calls/{seq}/join": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Join a call
         * @description If you are already in the call on another device, the call moves to this device. Safe to repeat.
         */
        post: operations["joinCall"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/rooms/{room}/calls/{seq}/leave": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Leave a call
         * @description Safe to repeat.
         */
        post: operations["leaveCall"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/rooms/{room}/calls/{seq}/renew": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Stay in a call
         * @description Repeat this request every 15 s. A participant who does not send it for 60 s is removed from the call.
         */
        post: operations["renewCall"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/rooms/{room}/forwards": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Forward a message to the room
         * @description The new message has the comment and a last line `[Forwarded message]` as its text, and `forward: true`. It holds nothing of the original. An encrypted room is refused.
         */
        post: operations["forwardMessage"];
        delete?: never;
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
         * Create a secret URL that posts to the room
         * @description For owners, admins and services. The URL is shown once. If the room already has an incoming hook with this name, the new hook replaces it.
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
         * Invite a user to a room
         * @description For callers who may add members. The invited user accepts by joining the room, or declines by deleting the invitation.
         */
        put: operations["invite"];
        post?: never;
        /** Withdraw or decline an invitation */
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
         * Add a member, or change a member's role
         * @description If `role` is omitted, an existing member keeps their role, and a new member gets the role `member`. In a room that a Matrix client created, the new member's Matrix power level decides the role instead. If the policy does not give the caller the right `add_members`, another user is invited (202) rather than added. The same happens in a room that a Matrix client created, unless the caller is an admin. From cluster version 7, an invitation keeps `role`. The user gets it by joining, if the caller may still give it then.
         */
        put: operations["putMember"];
        post?: never;
        /**
         * Remove a member, or leave
         * @description A caller who leaves a direct room stays a member. The room is only hidden from the caller until its next message arrives.
         */
        delete: operations["removeMember"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/rooms/{room}/mentions": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /** Find out which members of a room an @name would mention */
        get: operations["lookUpMentions"];
        put?: never;
        post?: never;
        delete?: never;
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
         * @description Oldest first. Give at most one of `after`, `before`, `around` and `at`. Without any of them, the newest page is returned.
         */
        get: operations["listMessages"];
        put?: never;
        /**
         * Send a message
         * @description With a `client_id`, the request is safe to repeat for as long as the message exists.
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
         * @description Only root and admins may set `sender` and `sent_at`, for imports. The sender must exist.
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
         * Redact a message
         * @description Removes the message's content and earlier texts, but keeps its sequence number. Allowed for the sender, the room's owners and moderators, root and admins. In a direct room, members can redact only their own messages. In a room that a Matrix client created, Matrix's power levels decide who may redact.
         */
        delete: operations["redactMessage"];
        options?: never;
        head?: never;
        /**
         * Edit a message, or finish a streaming one
         * @description Allowed for the sender, root and admins. The earlier text can still be read, unless the message was still streaming. Under the policy's `strict_deletion`, only the sender and those who may redact the message can read it.
         */
        patch: operations["editMessage"];
        trace?: never;
    };
    "/v1/rooms/{room}/messages/{seq}/append": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Append to a streaming message
         * @description For the sender. Safe to repeat. Use `received` from the response as the next `offset`, and finish the message with `PATCH /v1/rooms/{room}/messages/{seq}`.
         */
        post: operations["append"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/rooms/{room}/messages/{seq}/concern": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Show whether a message notifies the caller
         * @description A user with an open feed gets no push notifications. Their client can ask this before it shows its own.
         */
        get: operations["getMessageConcern"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/rooms/{room}/messages/{seq}/forwarded": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Read what a forward shows
         * @description For the readers of the forward. Do not store the answer, because it ends with the original. It is empty for a message that is no forward.
         */
        get: operations["getForwarded"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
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
         * @description For admins and the room's owners and moderators. In a room that a Matrix client created, Matrix's power levels decide who may pin. Redacting a message also unpins it.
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
    "/v1/rooms/{room}/messages/{seq}/presses": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Press a button of a message
         * @description For those who may write in the room. The message's author gets the event `press`. The answer is 409 if the message has no such button or option, or if its author no longer has access to the room.
         */
        post: operations["pressButton"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/rooms/{room}/messages/{seq}/previews": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Read the previews of a message's links
         * @description When a preview is ready, the node sets the message's `preview_rev`. A message without it has no preview.
         */
        get: operations["listLinkPreviews"];
        put?: never;
        post?: never;
        /**
         * Remove the previews of a message's links
         * @description For those who may redact the message. Editing the text does not bring the previews back.
         */
        delete: operations["removeLinkPreviews"];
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
         * @description A message can have 100 different reactions. Repeating a reaction gives the same response.
         */
        put: operations["react"];
        post?: never;
        /**
         * Remove a reaction
         * @description By default, removes the caller's own reaction. Owners and moderators may remove another user's reaction, except in a direct room. In a room that a Matrix client created, Matrix's power levels decide who may do so.
         */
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
        /** Report a message to the admins and the room's moderators */
        post: operations["reportMessage"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/rooms/{room}/messages/{seq}/restore-forward": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Make an imported message a forward again
         * @description For admins. `quorate backup restore --room` calls it. Returns 409 if the forward would show anything that the fingerprints do not name. Does nothing if the message has an original already. The audit counts each call as a read of both rooms.
         */
        post: operations["restoreForward"];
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
        /** Show how many members have received and read a message */
        get: operations["getMessageStatus"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/rooms/{room}/messages/{seq}/stop": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Ask the writer of a streaming message to stop
         * @description The writer learns of it from `stop: true` in the response to an append. Does nothing if the message is not streaming.
         */
        post: operations["stopStreaming"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/rooms/{room}/notifications": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        /**
         * Set the caller's notification level for a room
         * @description The level `nothing` mutes the room. The other levels unmute the room, and need cluster version 6.
         */
        put: operations["putRoomLevel"];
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
         * @description Returns at most 100 messages, oldest first.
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
         * Set how far the caller has read a room
         * @description `read` and `delivered` are message numbers, and never decrease. Sending a message also advances both, unless it is imported, a `system` message or a reply in a thread. The response may take up to a second, because the receipts of several users are written together.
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
        /** Show the progress of bulk redactions */
        get: operations["listRedactions"];
        put?: never;
        /**
         * Redact all messages of one sender in a room
         * @description Also removes that user's reactions. Runs in the background and survives a failover. `GET` on the same path shows the progress.
         */
        post: operations["redactAllOf"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/rooms/{room}/reports": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List a room's reports
         * @description For the room's owners and moderators, and for admins. The list does not say who made a report. Owners and moderators do not see reports about their own messages, unless they are admins.
         */
        get: operations["listRoomReports"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/rooms/{room}/reports/{report}": {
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
         * Hide a report from the room's moderators
         * @description For the room's owners and moderators, and for admins. The report stays open for the admins.
         */
        delete: operations["dismissReport"];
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
        /** Change the caller's settings for a room */
        put: operations["putRoomSettings"];
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/rooms/{room}/signals": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Send a signal to members of a room
         * @description A signal is short-lived data, such as a cursor position. Members receive it only if they opened their feed with `with=signals`. A signal is never stored, and may be lost.
         */
        post: operations["sendSignal"];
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
         * @description The response is a stream of Server-Sent Events. With `after`, the stream starts with the messages after that seq. With `Last-Event-ID`, it resumes after that event, on any node. With neither, it delivers only new events. With `after` or `Last-Event-ID`, the stream also opens while the cluster has no leader, unless the policy has `require_leader`.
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
         * @description Sorted by the latest reply, newest first.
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
         * @description Returns the message with this seq and its replies, oldest first. Returns 404 if the message has no replies.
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
    "/v1/rooms/{room}/threads/{seq}/follow": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        /**
         * Follow a thread
         * @description New replies then count as unread for the caller (`thread_unread` in `GET /v1/overview`). They also notify the caller, unless notifications are off. You can follow a message that has no replies yet.
         */
        put: operations["followThread"];
        post?: never;
        /**
         * Stop following a thread
         * @description The caller follows the thread again after replying in it or being mentioned in it.
         */
        delete: operations["unfollowThread"];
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
         * Set how far the caller has read a thread
         * @description The read marker never moves backwards.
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
         * @description The notice expires after 6 s, so repeat the request every 3 s. The request is ignored in rooms with more than 1000 members.
         */
        put: operations["putTyping"];
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/rooms/{room}/unread": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        /**
         * Mark a room as unread
         * @description Sets `marked_unread` for this room in the caller's `GET /v1/overview`. Read receipts and unread counts do not change.
         */
        put: operations["markUnread"];
        post?: never;
        /** Undo marking a room as unread */
        delete: operations["unmarkUnread"];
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
         * @description Searches the caller's rooms, or all rooms for root. Returns 409 on a node with `--search off`.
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
        /**
         * List the services in the service registry
         * @description For admins and services.
         */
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
         * @description For admins and services. For an unknown service, the list is empty. If the request waits for a change, a heartbeat that changes nothing does not end the wait.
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
         * Register an instance, or send its heartbeat
         * @description For admins, and for users with the role `service`. Repeat the request every third of `ttl_ms`.
         */
        put: operations["putInstance"];
        post?: never;
        /**
         * Remove an instance
         * @description For admins and services.
         */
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
         * @description Oldest first. Tokens are not included.
         */
        get: operations["listSessions"];
        put?: never;
        /**
         * Sign in
         * @description Takes a password, a JWT from a configured issuer, or the ticket from a sign-in with OpenID Connect. A user who has a second factor must send `code` with the password. If `code` is missing, the response is 401 and its `cause` is `second_factor`. The returned token identifies the caller on every node until the session ends, and is shown only once. To extend a session that began with a JWT, send a new JWT together with the session's token.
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
    "/v1/sessions/passkey/begin": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /** Get a challenge to sign in with a passkey */
        post: operations["beginPasskeySignIn"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/sessions/passkey/finish": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /** Sign in with a passkey */
        post: operations["signInWithPasskey"];
        delete?: never;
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
    "/v1/settings": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List the settings of the cluster
         * @description For admins and root. Secrets are not shown.
         */
        get: operations["getClusterSettings"];
        put?: never;
        /**
         * Change settings of the cluster
         * @description For admins and root. An invalid value gets 400, and an issuer whose keys the node cannot fetch gets 409. To change an issuer, `public-url` or `cors-origin`, an admin must have signed in or confirmed the session in the last five minutes. Only root may change `erase-within` and the journal's limits. When the response arrives, the settings are in force on all nodes that are not in `silent_nodes`.
         */
        post: operations["changeClusterSettings"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/settings/adopt": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Store the settings that all nodes have in their flags or files
         * @description For admins and root. All nodes must answer. The nodes' files are not changed.
         */
        post: operations["adoptClusterSettings"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/settings/test-sign-in": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Show who has signed in at an issuer, without starting a session
         * @description For admins and root. If the sign-in has failed, the response is 409 and says why.
         */
        post: operations["testSignIn"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/sign-in": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List the ways to sign in
         * @description Needs no token.
         */
        get: operations["listSignInMethods"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/sign-in/{issuer}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Send a browser to an OpenID Connect provider
         * @description The browser must open this route at `--public-url`, because the response sets a cookie that the callback needs.
         */
        get: operations["beginSignIn"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/sign-in/{issuer}/callback": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Receive a browser that returns from an OpenID Connect provider
         * @description Register this route at the provider as the redirect URI. It sends the browser to `return_to` with `#quorate_ticket=…`. `POST /v1/sessions` exchanges the ticket for a session, or says why the sign-in failed. Providers add their own query parameters, so unknown ones are ignored.
         */
        get: operations["finishSignIn"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/sign-in/{issuer}/logout": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * End the sessions of a person who has signed out at a provider
         * @description Register this route at the provider as the back-channel logout URI. The body is a form with the field `logout_token`. An invalid or repeated token gets 400.
         */
        post: operations["logOutByIssuer"];
        delete?: never;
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
         * Stream all events for the caller
         * @description Server-Sent Events from all the caller's rooms, in one ordered stream. `Last-Event-ID` overrides `position`.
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
    "/v1/suspensions": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List the suspended users
         * @description For admins and root.
         */
        get: operations["listSuspensions"];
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
         * Poll for all events for the caller
         * @description Returns the events of `/v1/stream` by long poll. Repeat with the `position` of the response.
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
    "/v1/team": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get the team's name and logo
         * @description Needs no token.
         */
        get: operations["getTeam"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        /**
         * Change the team's name and logo
         * @description For admins. Everybody who reaches a node can see both.
         */
        patch: operations["updateTeam"];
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
         * @description For admins and services. If all conditions hold, `then` runs, otherwise `else`. The API reference marks the routes that can be part of a transaction (`x-quorate-in-transactions` in OpenAPI). An operation may not set a password or wait for a lock. If an operation is refused, the response is its error, and `detail` begins with its index, such as `then[0]`. The rate limit counts one request for each operation in `then` or in `else`, whichever list is longer.
         */
        post: operations["transact"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/undo": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Show how long a deletion can be undone
         * @description For admins and root.
         */
        get: operations["getUndo"];
        /**
         * Set how long a deletion can be undone
         * @description For admins and root.
         */
        put: operations["setUndo"];
        post?: never;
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
         * Count the caller's unread messages
         * @description Returns the total over all rooms, for example for the badge on an app icon.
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
    "/v1/user-groups": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /** List the groups of users */
        get: operations["listUserGroups"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/user-groups/{group}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        /**
         * Create or replace a group of users
         * @description For admins. The names `here` and `room` are reserved.
         */
        put: operations["putUserGroup"];
        post?: never;
        /**
         * Delete a group of users
         * @description For admins. The names `here` and `room` are reserved.
         */
        delete: operations["deleteUserGroup"];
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
        /**
         * List or search the users, or look them up by name or id
         * @description `q`, `limit` and `cursor` cannot be combined with `name` or `id`. One request looks up at most 100 names and ids in all.
         */
        get: operations["listUsers"];
        put?: never;
        /**
         * Create a user
         * @description For root and admins. With `--sign-up open`, anyone may sign up with a password and no token. Only a hash of the password is stored.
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
         * @description The user's memberships end, but their messages stay. If the user was a room's last owner, another member usually becomes the owner.
         */
        delete: operations["deleteUser"];
        options?: never;
        head?: never;
        /**
         * Change a user
         * @description Only admins and root may set `role`, `guest` and `bot`. A renamed user can still be found by the old name.
         */
        patch: operations["updateUser"];
        trace?: never;
    };
    "/v1/users/{user}/access": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List what acts in a user's name
         * @description For the user, admins and root. A page may be short or empty, so go on while it has a `next_cursor`.
         */
        get: operations["listAccess"];
        put?: never;
        post?: never;
        /**
         * End all that acts in a user's name
         * @description Keeps the session of the request, the entries with `is_sign_in`, and checks and bridges. You may have to prove your identity first, with `POST /v1/me/confirmation`. Repeat it while the answer has `more`.
         */
        delete: operations["endAllAccess"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/users/{user}/access/{entry}": {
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
         * End one thing that acts in a user's name
         * @description Ending a key also ends what the key has made. For a way to sign in or a Matrix device, you may have to prove your identity first, with `POST /v1/me/confirmation`.
         */
        delete: operations["endAccess"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/users/{user}/dependents": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List what others would lose with a user
         * @description For admins and root. Passwords, identities and roles are lost only under `strict_grants`. A page may be short or empty, so go on while it has a `next_cursor`.
         */
        get: operations["listDependents"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/users/{user}/email": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Show a user's e-mail address, and who has vouched for it
         * @description For that user, admins and root.
         */
        get: operations["getUserEmail"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/users/{user}/export": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Download a user's personal data
         * @description For that user and for admins. If the export fails after it has begun, the connection is cut.
         */
        get: operations["exportUser"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/users/{user}/factors": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Show a user's second factors
         * @description For the user, admins and root.
         */
        get: operations["getFactors"];
        put?: never;
        post?: never;
        /**
         * Remove all second factors of a user
         * @description For the user, admins and root. You may have to prove your identity first, with `POST /v1/me/confirmation`.
         */
        delete: operations["removeFactors"];
        options?: never;
        head?: never;
        patch?: never;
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
         * List a user's external identities
         * @description For the user, admins and root.
         */
        get: operations["listIdentities"];
        put?: never;
        /**
         * Link an external identity to a user
         * @description A user sends a JWT to show that the external identity is theirs. Admins and root may give the issuer and subject instead. You may have to prove your identity first, with `POST /v1/me/confirmation`.
         */
        post: operations["addIdentity"];
        /**
         * Unlink an external identity from a user
         * @description The user's sessions stay valid. To unlink your own identity, you may have to call `POST /v1/me/confirmation` first.
         */
        delete: operations["removeIdentity"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/users/{user}/imported": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        /**
         * Mark an account as made by an import
         * @description For admins and root. The mark lets a person claim the account by signing in through an identity provider. The provider must have the setting `link_imported`, and must have verified that the person owns `email`. The account can be claimed only while it has that address and no other way to sign in.
         */
        put: operations["markImported"];
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/users/{user}/keys": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List a user's API keys
         * @description For the user, admins and root. Oldest first. Tokens are not included.
         */
        get: operations["listKeys"];
        put?: never;
        /**
         * Create an API key for a program
         * @description For the user, admins and root. You may have to prove your identity first, with `POST /v1/me/confirmation`. The key is a bearer token that acts as the user, and is shown only once.
         */
        post: operations["createKey"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/users/{user}/keys/{key}": {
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
         * Revoke an API key
         * @description Its token is refused from then on, and its open streams end.
         */
        delete: operations["revokeKey"];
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
         * Set a new password with a reset token
         * @description Needs no sign-in. Ends all sessions of the user, and revokes the user's API keys.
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
         * Create a password reset token
         * @description For admins and root. The token works once. It expires after a day, or when a new one is made.
         */
        post: operations["allowPassword"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/users/{user}/removal": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Remove a person who has left
         * @description For admins and root. Ends all that acts in the user's name, and deletes the account. The messages stay. If the user has dependents, the request is refused (409) unless it has `take_over`. Repeat it with `user_id` while the answer has `more`.
         */
        post: operations["removeUser"];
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
         * @description For admins and root. Meant for an app's back end that authenticates its users itself.
         */
        post: operations["openSession"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/users/{user}/suspension": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        /**
         * Suspend a user
         * @description For admins. Until the suspension ends, the user can only sign out, or ask to be erased. The user's locks are released. From cluster version 7, a deleted user can be suspended as long as they can be undeleted.
         */
        put: operations["suspendUser"];
        post?: never;
        /**
         * Lift a suspension
         * @description For admins and root.
         */
        delete: operations["liftSuspension"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/v1/users/{user}/takeover": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Take over what an admin has set
         * @description For admins and root. The passwords, identities and roles that this admin has set for others then depend on you. It is refused (409) if your own role goes back to this admin. You may have to prove your identity first, with `POST /v1/me/confirmation`. It is safe to repeat.
         */
        post: operations["takeOver"];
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
         * @description The socket uses RFC 6455 over HTTP/1.1. Each request and response is a JSON object in a text frame. Many requests may be in flight. Responses arrive in any order and carry the `id` that the client chose. The rules and errors are the same as over HTTP. A browser page authenticates by offering the subprotocols `quorate.v1` and `bearer.TOKEN`.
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
        /** @description Something that acts in a user's name, or leads into a room. */
        Access: {
            /** @description In a room's list, the user who made the entry, or as whom it acts. */
            by?: string;
            can_end: boolean;
            created_at?: components["schemas"]["Time"];
            /** @description Whether this is the session of the request. */
            current: boolean;
            /** @description Names the entry in the request that ends it. */
            id: string;
            /** @description Whether this is a way to sign in, or a room from a login. Ending everything keeps these. */
            is_sign_in: boolean;
            /**
             * @description For a user: `session`, `app`, `key`, `matrix_device`, `device`, `pusher`, `hook`, `consumer`, `incoming_hook`,
             *     `invite_link`, `scheduled_message`, `digest`, `password_link`, `password`, `passkey`, `authenticator`, `identity`,
             *     `email`, `login_room`, `invitation`, `check` or `bridge`. For a room: `hook`, `consumer`, `incoming_hook`,
             *     `invite_link`, `invitation`, `default_room`, `login`, `join_rule` or `check`. Later releases may add kinds.
             */
            kind: string;
            name?: string;
            room?: string;
            source: components["schemas"]["AccessSource"];
            /** @description `active`, `paused` (it can work again) or `ended` (it is only still stored). */
            state: string;
            /** @description The last recorded use. It may be an hour behind. */
            used_at?: components["schemas"]["Time"];
        };
        AccessList: {
            access: components["schemas"]["Access"][];
            /** @description Absent on the last page. An earlier page may be short or empty. */
            next_cursor?: string;
        };
        /** @description What an entry derives from. */
        AccessSource: {
            /** @description The id of the session, app or key in the same list. */
            id?: string;
            /** @description `account`, `session`, `app`, `key`, `admin`, `login`, `bridge`, `room` or `cluster`. Later releases may add kinds. */
            kind: string;
            name?: string;
        };
        /** @description A user's sessions, private data or invitations have changed. */
        AccountChange: {
            /** @description `sessions`, `data` or `invitations`. */
            part: string;
            /** Format: int64 */
            user_id: number;
        };
        Acknowledge: {
            ids: components["schemas"]["DeliveryId"][];
        };
        /** @description A request to acquire a lock. */
        AcquireLock: {
            /** @description Information about the holder for others to read: any JSON value except null, at most 4 KiB. */
            data?: components["schemas"]["LockData"];
            mode?: components["schemas"]["LockModeAsked"];
            /** @description A human-readable label for the holder, 1 to 128 bytes. */
            owner: components["schemas"]["LockOwner"];
            /** @description How long the lock lasts after the grant unless renewed: 100 to 3,600,000 ms. */
            ttl_ms: components["schemas"]["LockTtl"];
            /** @description How long to wait for the lock: 0 to 3,600,000 ms. If absent or 0, the request does not wait. */
            wait_ms?: components["schemas"]["LockWait"];
        };
        AdoptedSettings: {
            /** @description The names of the settings that the cluster now holds with the value that all nodes have. */
            adopted: string[];
            /** @description For each other setting that a node has, why it was not stored. */
            left_out: {
                [key: string]: string;
            };
        };
        /** @description A field of the policy that is laxer than its value for a company. */
        Advice: {
            /** @description The value for a company. */
            advised: unknown;
            /** @description What the advised value can break or remove. */
            caution?: string;
            /** @description The field's value. It is null for a limit that is not set. */
            current: unknown;
            /** @description Whether an admin has chosen to keep the current value. */
            dismissed: boolean;
            /** @description The field, such as `strict_grants` or `users.locks`. */
            name: string;
            /** @description The body for `PATCH /v1/policy` that sets the advised value. */
            patch: {
                [key: string]: unknown;
            };
            /** @description What the current value allows. */
            problem: string;
            /** @description The command that sets the advised value. */
            remedy: string;
        };
        /** @description The caller's unread counts, summed over all rooms. */
        AllUnread: {
            /**
             * Format: int64
             * @description The number of messages that were edited to mention the caller after the caller had read them. Absent if there
             *     are none.
             */
            edit_mentions?: number;
            /**
             * Format: int64
             * @description The number of unread messages that mention the caller, including those in muted rooms. Each room adds at most
             *     100.
             */
            mentions: number;
            /**
             * Format: int64
             * @description The number of rooms with unread messages, excluding muted rooms.
             */
            rooms: number;
            /**
             * Format: int64
             * @description The number of replies that mention the caller and are unread in their thread, including those in muted rooms.
             * @default 0
             */
            thread_mentions: number;
            /**
             * Format: int64
             * @description The number of unread replies in the threads that the caller follows, excluding muted rooms.
             * @default 0
             */
            thread_unread: number;
            /**
             * Format: int64
             * @description The number of unread messages in those rooms.
             */
            unread: number;
        };
        AllUsers: {
            /** @description Always `true`. */
            all: boolean;
            rev: components["schemas"]["Rev"];
        };
        /** @description Any JSON value whose numbers are between -2^53 and 2^53. */
        AnyValue: unknown;
        AppService: {
            /**
             * @description True if events to the service are paused because the cluster was restored. Register the service again to resume
             *     them.
             */
            paused: boolean;
            sender_localpart: string;
            service: components["schemas"]["Name"];
            url?: string;
            /** @description When the leader first sent the events that the service has not accepted yet, as an RFC 3339 time. */
            waiting_since?: string;
        };
        AppServiceList: {
            services: components["schemas"]["AppService"][];
        };
        /** @description Text to add to a streaming message. */
        Append: {
            /**
             * Format: int32
             * @description The number of UTF-8 bytes of the message before `text`.
             */
            offset: number;
            text: components["schemas"]["Text"];
        };
        Appended: {
            /**
             * Format: int64
             * @description The number of bytes that are stored on a majority of the nodes.
             */
            committed: number;
            /**
             * Format: int64
             * @description The number of bytes that this node has accepted. It is the `offset` of the next append, and may be less than was
             *     sent.
             */
            received: number;
            /** @description Whether somebody has asked the writer to finish the message. */
            stop: boolean;
        };
        AppleCredentials: {
            /** @description The text of the `.p8` file. */
            key: string;
            /** @example ABC123DEFG */
            key_id: string;
            /** @description Whether to use Apple's sandbox. Apps that are run from Xcode need it. */
            sandbox?: boolean;
            /** @example DEF123GHIJ */
            team_id: string;
            /**
             * @description The app's bundle ID, without the team ID in front.
             * @example org.example.chat
             */
            topic: string;
        };
        Assistant: {
            /**
             * @description The host that got the access, or a URL scheme with its parts reversed. A program on the person's own machine has an
             *     address that ends with `localhost`.
             */
            address: string;
            /** @description Whether it has all rooms that the person may read, also later ones. */
            all_rooms: boolean;
            /**
             * Format: int64
             * @description The number of the connection, which is also that of its session.
             */
            assistant: number;
            created_at: components["schemas"]["Time"];
            /** @description It can be about an hour too early. Absent until a use has been recorded. */
            last_used_at?: components["schemas"]["Time"];
            /** @description What the assistant calls itself. Nobody has checked it. */
            name: string;
            /** @description The chosen rooms that still exist. Empty with `all_rooms`. */
            rooms: string[];
            /** @description Whether it may also send messages and react. */
            write: boolean;
        };
        AssistantList: {
            /** @description Oldest first. */
            assistants: components["schemas"]["Assistant"][];
            /** @description The URL to give to an assistant. Absent while assistants are turned off. */
            url?: string;
        };
        /**
         * Format: int32
         * @description The number of failed deliveries after which a change is moved to the list of dead letters.
         * @default 10
         * @example 10
         */
        AttemptsMax: number;
        /**
         * @description An application-defined object: at most 16 KiB as compact JSON (64 KiB on a message) and 64 levels deep.
         * @example {
         *       "topic": "greetings"
         *     }
         */
        Attributes: {
            [key: string]: components["schemas"]["AnyValue"];
        };
        AuthRule: {
            /**
             * @description Whether a node without `--auth on` refuses to serve clients. In a restored or recovered cluster, a node that
             *     listens on loopback is exempt until all nodes have run with `--auth on`.
             */
            required: boolean;
            /**
             * @description Whether an admin has allowed nodes to serve without `--auth on`. Once the leader sees such a node, this field
             *     becomes false. `required` then stays false until all nodes run with `--auth on` again.
             */
            waived: boolean;
        };
        /**
         * @description A picture: an `https://` URL, or the id of an uploaded file.
         * @example https://example.org/alice.png
         */
        Avatar: string;
        /**
         * @description A copy of the store's state that one node holds for a limited time. Its files are concatenated and split into pieces
         *     for download.
         */
        Backup: {
            /** @description The backup's id, used to request its pieces. */
            backup: string;
            /** Format: int64 */
            bytes: number;
            /** @description Absent if the node is older than version 0.2.0, because such a node does not check backups. */
            check?: components["schemas"]["BackupCheck"];
            cluster_id: string;
            files: components["schemas"]["BackupFile"][];
            /**
             * Format: int64
             * @description The id of the node that holds the backup. Only this node can serve its pieces.
             */
            node: number;
            /**
             * Format: int64
             * @description The size of each piece except the last.
             */
            piece_bytes: number;
            /**
             * Format: int64
             * @description The number of pieces. They are numbered from 1.
             */
            pieces: number;
            /** @description The position up to which the backup includes all changes. */
            position: string;
            taken_at: string;
            /**
             * Format: int64
             * @description The cluster version.
             */
            version: number;
        };
        /** @description The progress of a backup's integrity check. The node discards a backup that fails the check. */
        BackupCheck: {
            /** @description Whether a majority of the voting nodes has confirmed that they have the same data as the backup. */
            compared: boolean;
            /** @description Whether the check is over. If so, the backup's database files are intact. */
            finished: boolean;
        };
        BackupFile: {
            /** Format: int64 */
            bytes: number;
            name: string;
        };
        BackupProblem: {
            /**
             * @description Present if the cluster is a restored copy that may not write to the place: `trial`, `predecessor_watched` (it
             *     waits until the earlier cluster is silent) or `predecessor_writes` (it waits for an operator).
             */
            cause?: string;
            /** @description The cause, in English. */
            detail: string;
            /** Format: int64 */
            node: number;
            /**
             * @description The step that fails: `place` (reaching the directory or bucket), `log` (copying the log), `files` (copying
             *     uploaded files), `base` (copying the whole state), `proof` (a trial restore) or `removal` (deleting old
             *     backups).
             */
            step: string;
        };
        /** @description The schedule of backups, and their progress. */
        BackupSchedule: {
            /** @description When the newest base (a copy of the whole state) was taken. */
            base_at?: components["schemas"]["Time"];
            /** Format: int64 */
            every_ms: number;
            /** Format: int64 */
            keep_ms: number;
            /**
             * Format: int64
             * @description The node that makes the backups.
             */
            node?: number;
            /** @description True after a restore or a recovery, until the schedule is set again. */
            paused: boolean;
            place: string;
            /** @description The steps of the backup that currently fail. */
            problems: components["schemas"]["BackupProblem"][];
            /** @description When the cluster last tested its backups with a successful trial restore. */
            proven_at?: components["schemas"]["Time"];
            /**
             * Format: int64
             * @description The age of `restorable_until`, by the cluster's clock.
             */
            restorable_age_ms?: number;
            /** @description The newest time that can be restored. Absent if none is known. */
            restorable_until?: components["schemas"]["Time"];
            /** @description When the schedule was set. */
            since: components["schemas"]["Time"];
        };
        Backups: {
            /** @description Absent if the cluster does not back itself up. */
            schedule?: components["schemas"]["BackupSchedule"];
        };
        Ban: {
            at: components["schemas"]["Time"];
            /** @description The user who issued the ban. */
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
        /** @description A message in a batch. Root and admins may set `sender` and `sent_at` to import messages. */
        BatchMessage: {
            /**
             * @description The name of the assistant that wrote the message. It is reduced to a few plain words, and needs a letter or a
             *     digit. The conditions of `html` apply.
             */
            assistant?: string;
            attributes?: components["schemas"]["Attributes"];
            /** @description Buttons and lists, whose presses go to the message's sender. The conditions of `html` apply. */
            buttons?: components["schemas"]["Button"][];
            client_id?: components["schemas"]["ClientId"];
            /** @description The ids of the files to attach. The sender must be allowed to read them. */
            files?: components["schemas"]["FileId"][];
            /**
             * @description The HTML of a message that has `sent_at`, or an empty text for none. Without this field, the attribute
             *     `matrix_html` of such a message is its HTML. It needs cluster version 7, and cannot be part of a transaction.
             */
            html?: string;
            /** @description Whether it was a streaming message that its writer has not finished. The conditions of `html` apply. */
            interrupted?: boolean;
            kind?: components["schemas"]["Kind"];
            mentions?: components["schemas"]["Mentions"];
            reply_to?: components["schemas"]["MessageSeq"];
            sender?: components["schemas"]["Name"];
            sent_at?: components["schemas"]["GivenTime"];
            text: components["schemas"]["Text"];
            /**
             * @description The seq of a thread's root message, to send this message as a reply in that thread. Such a reply cannot mention
             *     `"room"`.
             */
            thread?: components["schemas"]["MessageSeq"];
        };
        /** @description A user whom the caller has blocked. */
        Blocked: {
            at: components["schemas"]["Time"];
            /** @description The user is only ignored in Matrix, and is refused nothing. Blocking them changes that. */
            ignored?: boolean;
            user: components["schemas"]["Name"];
        };
        /** @description The caller has blocked or unblocked a user. */
        BlockedEvent: {
            blocked: boolean;
            rev: components["schemas"]["Rev"];
            user: components["schemas"]["Name"];
        };
        BlockedList: {
            blocked: components["schemas"]["Blocked"][];
        };
        BlockedMatrixApp: {
            /** @description The blocked address. Its subdomains are blocked too. */
            app: string;
            blocked_at: components["schemas"]["Time"];
        };
        BusChange: {
            data: unknown;
            /** @description The kind of change, such as `message`. Later versions may add more. */
            event: string;
            /** @description Whether the content has since been deleted or hidden from the reader. If so, `data` is `{}`. */
            gone?: boolean;
            position: components["schemas"]["Position"];
            /** @description The room of the change. Absent outside rooms, and may be absent if `gone` is true. */
            room?: components["schemas"]["Name"];
        };
        /**
         * Format: quorate-title
         * @description A human-readable reason: up to 1024 bytes without control characters.
         * @example the mail server is down
         */
        BusReason: string;
        /** @description A button below a message. With `options`, it is a list to choose from. */
        Button: {
            id: components["schemas"]["ButtonId"];
            label: components["schemas"]["ButtonLabel"];
            /** @description The lists of a message may have 50 options in all. */
            options?: components["schemas"]["ButtonOption"][];
            style?: components["schemas"]["ButtonStyle"];
        };
        /**
         * @description Names a button within its message, or an option within its list. People do not see it.
         * @example approve
         */
        ButtonId: string;
        /**
         * Format: quorate-button-label
         * @description Plain text of up to 200 bytes, without control characters. It must have more than spaces.
         * @example Approve
         */
        ButtonLabel: string;
        /** @description One option of a list. */
        ButtonOption: {
            id: components["schemas"]["ButtonId"];
            label: components["schemas"]["ButtonLabel"];
        };
        /**
         * @description `primary` marks the usual answer, and `danger` one that is hard to undo.
         * @enum {string}
         */
        ButtonStyle: "primary" | "danger";
        /** @description A running call. */
        Call: {
            /** @description In the order in which they joined. */
            participants: components["schemas"]["CallParticipant"][];
            /**
             * Format: int64
             * @description How much longer the call rings for the user who made this request, or 0.
             */
            ring_ms: number;
            room: components["schemas"]["Name"];
            /** @description The seq of the message that represents the call in the room. */
            seq: components["schemas"]["MessageSeq"];
            video: boolean;
        };
        CallParticipant: {
            peer: components["schemas"]["Peer"];
            user: components["schemas"]["Name"];
            /** Format: int64 */
            user_id: number;
        };
        CallPeer: {
            peer: components["schemas"]["Peer"];
        };
        Candidate: {
            data?: components["schemas"]["LockData"];
            /**
             * Format: int64
             * @description The time until the candidate expires. Count it from just before you sent the request.
             */
            expires_in_ms: number;
            id: components["schemas"]["Name"];
        };
        /** @description A change to the cluster's membership. */
        Change: {
            /** @description A description of what the change is waiting for, its progress, or why it failed. */
            detail: string;
            kind: components["schemas"]["ChangeKind"];
            /** Format: int64 */
            node: number;
            /** Format: int64 */
            replaces?: number;
            step: components["schemas"]["ChangeStep"];
        };
        /**
         * @description The kinds of change to include.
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
            /** @description Whether more changes may already be available. */
            more: boolean;
            /** @description The position to pass to the next request. */
            position: components["schemas"]["Position"];
        };
        /** @enum {string} */
        ChangeStep: "contacting" | "catching_up" | "promoting" | "done" | "failed";
        Check: {
            check: components["schemas"]["Name"];
            on_failure: components["schemas"]["OnFailure"];
            rev: components["schemas"]["Rev"];
            room?: components["schemas"]["Name"];
            /** @description The secret that signs the requests. Only `putCheck` returns it. */
            secret?: string;
            /** Format: int64 */
            timeout_ms: number;
            url: string;
        };
        CheckList: {
            checks: components["schemas"]["Check"][];
        };
        /** @description Any frame that a client can send. */
        ClientFrame: components["schemas"]["SocketFrame"] | components["schemas"]["FollowWith"] | components["schemas"]["SocketAppend"];
        /**
         * Format: quorate-client-id
         * @description An id that the sender chooses for a message, 1 to 128 bytes. It makes sending safe to repeat.
         * @example c-17
         */
        ClientId: string;
        /**
         * Format: quorate-client-url
         * @description A node's URL for clients: `http://host:port`, or `https://host:port` from cluster version 4 on.
         * @example http://127.0.0.1:7104
         */
        ClientUrl: string;
        Cluster: {
            /** @description The membership changes that are in progress or have recently ended. */
            changes: components["schemas"]["Change"][];
            cluster_id: string;
            /**
             * Format: int64
             * @description The number of further voting nodes that may fail without stopping the cluster. Only voters that respond and are
             *     up to date count as working.
             */
            failures_tolerated: number;
            /**
             * Format: int64
             * @description The leader's node id. Absent while no leader is known.
             */
            leader?: number;
            nodes: components["schemas"]["ClusterNode"][];
            /** Format: int64 */
            term: number;
            /** Format: int64 */
            version: number;
        };
        ClusterNode: {
            /** Format: int64 */
            applied: number;
            /**
             * @description The hash of the commit that the node's program was built from, or `unknown`. It is present when `build_version`
             *     is.
             */
            build_commit?: string;
            /** @description The version of the node's program. Absent if the node is unreachable or older than version 0.2.0. */
            build_version?: string;
            client_url: string;
            /**
             * @description The result of the last comparison of the node's data with that of the other nodes: `same`, `differs` or
             *     `not_checked`. It is `quarantined` while the node waits for new data. Absent if the node is unreachable or older
             *     than version 0.2.0.
             */
            data?: string;
            /** Format: int64 */
            id: number;
            /** Format: int64 */
            lag: number;
            /** Format: int64 */
            last_log: number;
            peer_addr: string;
            /** @description Whether the node is one of those that should lead, as set by `quorate node prefer`. */
            preferred?: boolean;
            /**
             * @description The reason why this node does not count towards `failures_tolerated`, as the node reports it. For example, it is
             *     behind or its peers refuse it.
             */
            problem?: string;
            /** @description Whether the node is a read replica: a learner that serves every request and never votes. */
            replica?: boolean;
            /** @description `voter` or `learner`. */
            role: string;
            /** @description `leader`, `follower`, `candidate` or `unreachable`. */
            state: string;
            /**
             * Format: int64
             * @description The highest cluster version that the node supports. Absent if it is unreachable, and in the answers of nodes
             *     older than version 0.2.0.
             */
            version_max?: number;
        };
        ClusterSetting: {
            /** @description The value that applies if none is stored, if that is a fixed one. */
            default?: string;
            /** @description The name of the flag of `quorate serve`, such as `sign-up`, or `issuer.NAME`. */
            name: string;
            /** @description The nodes that do not use the stored value or the default. */
            overrides: components["schemas"]["SettingOverride"][];
            /** @description The stored value. An issuer's is a JSON object without its secret. Another secret is shown as `(secret)`. */
            value?: string;
        };
        ClusterSettings: {
            /** @description Every setting that the cluster can hold, and then the issuers. */
            settings: components["schemas"]["ClusterSetting"][];
            /** @description The nodes that did not say which settings they override. */
            silent_nodes: number[];
        };
        /** @description A request to sign in with a password and a second factor. */
        CodeSession: {
            code: components["schemas"]["FactorCode"];
            device?: components["schemas"]["Device"];
            password: components["schemas"]["Password"];
            user: components["schemas"]["SignInName"];
        };
        /** @description Proof of who the caller is. Set exactly one field. `password` is only for users without a second factor. */
        Confirmation: {
            code?: components["schemas"]["FactorCode"];
            credential?: {
                [key: string]: unknown;
            };
            password?: components["schemas"]["Password"];
        };
        /** @description A new link. Its token is not shown again. The link to share is the chat page's URL followed by `/#invite=TOKEN`. */
        CreatedInviteLink: {
            /** Format: int64 */
            id: number;
            token: string;
        };
        /** @description A new key. Its token is not shown again. */
        CreatedKey: {
            /** Format: int64 */
            key: number;
            token: string;
        };
        Data: {
            key: components["schemas"]["Name"];
            rev: components["schemas"]["Rev"];
            value: unknown;
        };
        /**
         * @description The caller changed a value under `/v1/me/data`. When the caller's scheduled messages change, this event is sent with
         *     the key `scheduled-messages`. For their notification preferences, the key is `notification-preferences`.
         */
        DataEvent: {
            key: string;
            rev: components["schemas"]["Rev"];
        };
        DataKey: {
            /** Format: int64 */
            bytes: number;
            key: components["schemas"]["Name"];
            rev: components["schemas"]["Rev"];
        };
        DataList: {
            keys: components["schemas"]["DataKey"][];
        };
        DeadLetter: {
            /** Format: int64 */
            attempts: number;
            data: unknown;
            /** @description The kind of change, such as `message`. Later versions may add more. */
            event: string;
            /** @description Whether the content has since been deleted or hidden from the reader. If so, `data` is `{}`. */
            gone?: boolean;
            position: components["schemas"]["Position"];
            /** @description The reason for the last failure. */
            reason?: string;
            /** @description The room of the change. Absent outside rooms, and may be absent if `gone` is true. */
            room?: components["schemas"]["Name"];
        };
        DeadList: {
            dead: components["schemas"]["DeadLetter"][];
            next_cursor?: string;
        };
        /** @description The deletion of a room or a user, which can still be undone. */
        Deletion: {
            /** @description Who deleted it. Absent if that account is gone. */
            by?: string;
            deleted_at: components["schemas"]["Time"];
            /** @description The number of the deletion. */
            deletion: components["schemas"]["Rev"];
            /**
             * Format: int64
             * @description The id of the room or the user.
             */
            id: number;
            /** @enum {string} */
            kind: "room" | "user";
            name: components["schemas"]["Name"];
            /**
             * @description The name that the room gets if the deletion is undone. Present only if the policy's `strict_deletion` replaces a
             *     name that an erased user chose.
             */
            new_name?: string;
            /** @description The room's title, or the user's display name. */
            title?: string;
            /** @description When the deletion becomes final. Low disk space can make it final earlier. */
            until: components["schemas"]["Time"];
        };
        DeletionList: {
            /** @description Oldest first. */
            deletions: components["schemas"]["Deletion"][];
            next_cursor?: string;
        };
        Deliveries: {
            /** @description The deliveries, in order within each room. */
            deliveries: components["schemas"]["Delivery"][];
            lost?: components["schemas"]["Lost"];
        };
        /**
         * Format: int32
         * @description The maximum number of deliveries in one response.
         * @default 100
         * @example 100
         */
        DeliveriesMax: number;
        Delivery: {
            /**
             * Format: int64
             * @description The number of this delivery attempt, starting at 1.
             */
            attempt: number;
            data: unknown;
            /** @description The kind of change, such as `message`. Later versions may add more. */
            event: string;
            /** @description Whether the content has since been deleted or hidden from the reader. If so, `data` is `{}`. */
            gone?: boolean;
            /** @description The id for `ack` and `nack`. Each attempt has a new one. */
            id: components["schemas"]["DeliveryId"];
            position: components["schemas"]["Position"];
            /** @description The room of the change. Absent outside rooms, and may be absent if `gone` is true. */
            room?: components["schemas"]["Name"];
        };
        /**
         * Format: quorate-delivery
         * @description The `id` of a delivery.
         * @example 12-1
         */
        DeliveryId: string;
        /** @description A piece of text that was just appended to a streaming message. */
        Delta: {
            /**
             * Format: int64
             * @description The number of UTF-8 bytes of the message before `text`.
             */
            offset: number;
            room: components["schemas"]["Name"];
            seq: components["schemas"]["MessageSeq"];
            text: string;
        };
        /** @description Something that another user or a room would lose, with a user or by `strict_grants`. */
        Dependent: {
            /** @description True for a password, an identity, a role and a room. The others end in any case, and must be made again. */
            can_take_over: boolean;
            id: string;
            /** @description A kind of the user's list of access, such as `key` or `password`, or `role`, or `room` for a room's only owner. */
            kind: string;
            name?: string;
            room?: string;
            /** @description The user who would lose it. */
            user?: string;
        };
        DependentList: {
            dependents: components["schemas"]["Dependent"][];
            /** @description Absent on the last page. An earlier page may be short or empty. */
            next_cursor?: string;
        };
        /**
         * Format: quorate-device
         * @description A label for a session, such as a device name: 1 to 128 bytes without control characters.
         * @example phone
         */
        Device: string;
        /** @enum {string} */
        DeviceKind: "web_hook" | "web_push";
        DeviceList: {
            devices: components["schemas"]["PushDevice"][];
        };
        /** @description The people of a direct chat. */
        DirectUsers: {
            /** @description The other members, in any order. The caller may be listed too. A chat has at most 9 members. */
            users: components["schemas"]["Name"][];
        };
        /** @description How far the nodes have erased deleted data from their disks. */
        DiskErasure: {
            nodes: components["schemas"]["NodeErasure"][];
            /**
             * Format: int64
             * @description The revision of the latest request, or 0 if there was none.
             */
            requested: number;
        };
        /** @description Which advice to dismiss, and which to bring back. */
        DismissalPatch: {
            /** @description The names of the advice to dismiss. */
            dismiss?: string[];
            /** @description The names of the dismissed advice to bring back. */
            restore?: string[];
        };
        /**
         * Format: quorate-display-name
         * @description Text for display: up to 256 bytes without control characters.
         * @example Alice L.
         */
        DisplayName: string;
        /** @description The `edit` event of a stream. */
        Edited: {
            /** @description The message's attributes, if they may differ from those that it was sent with. */
            attributes?: components["schemas"]["Attributes"];
            /** @description The message's buttons, if it has ever had any. An empty list means that they were removed. */
            buttons?: components["schemas"]["Button"][];
            /** @description The time of the message's last edit. */
            edited_at?: string;
            /** @description The message's files, if they may differ from those that it was sent with. */
            files?: components["schemas"]["File"][];
            /** @description The message's current `html`. Absent if it has none. */
            html?: string;
            /** @description Whether a streaming message ended because nothing was appended for a minute. */
            interrupted?: boolean;
            /** @description The users that the message currently mentions. */
            mentions?: components["schemas"]["Mentions"];
            /**
             * Format: int64
             * @description The message's current `preview_rev`. Absent if it has no preview.
             */
            preview_rev?: number;
            /**
             * Format: int64
             * @description The revision of this edit. The message may have been edited again since.
             */
            rev: number;
            room: string;
            /** Format: int64 */
            seq: number;
            /** @description `true` while a streaming message grows, and `false` in the event that finishes or interrupts it. */
            streaming?: boolean;
            /** @description The message's text when the event is delivered. Absent if the message has since been redacted. */
            text?: string;
        };
        Election: {
            /** @description The candidates in the order in which they entered, so the leader is first. */
            candidates: components["schemas"]["Candidate"][];
            election: components["schemas"]["Name"];
            /** @description The current leader. Absent if there is no candidate. */
            leader?: components["schemas"]["ElectionLeader"];
            rev: components["schemas"]["Rev"];
        };
        ElectionChange: {
            election: components["schemas"]["Name"];
        };
        /** @description The events of `GET /v1/elections/{election}/stream`. Each property is named after an event and describes its `data`. */
        ElectionEvents: {
            election: components["schemas"]["Election"];
        };
        ElectionLeader: {
            data?: components["schemas"]["LockData"];
            id: components["schemas"]["Name"];
            /** @description The fencing token, for use in `If-Lock`. Each new leader gets a larger one. */
            token: components["schemas"]["Token"];
        };
        /**
         * Format: quorate-email
         * @description An email address: up to 254 bytes, with text on both sides of an `@` and no white space.
         * @example alice@example.org
         */
        Email: string;
        /** @description A picture that `:name:` stands for in texts and reactions. */
        Emoji: {
            /** @description The emoji of which this is a further name. */
            alias_of?: string;
            created_at: components["schemas"]["Time"];
            /** @description The user who uploaded the picture. Absent if they were deleted, or if the caller may not list other users. */
            created_by?: string;
            file: components["schemas"]["FileId"];
            name: components["schemas"]["EmojiName"];
            /** @description The path of the picture. It is valid on every node, and needs no token. */
            url: string;
        };
        EmojiList: {
            emoji: components["schemas"]["Emoji"][];
            next_cursor?: string;
        };
        /**
         * Format: quorate-emoji-name
         * @description The name of a custom emoji, without colons: 1 to 62 bytes of lower-case letters, digits and the signs `_+-'`.
         * @example partyparrot
         */
        EmojiName: string;
        EndedAccess: {
            /**
             * Format: int64
             * @description The number of entries that the request has found and ended. A device that has ended with its session may be missing.
             */
            ended: number;
            /** @description Whether the request has stopped before the end, to answer in time. Then repeat it. */
            more?: boolean;
        };
        /** @description A running or finished erasure of a user, with what it has removed so far. */
        Erasure: {
            at: components["schemas"]["Time"];
            /** @description The admin who asked for it. Absent if that admin was deleted. */
            by?: string;
            /** @description Absent while the erasure is running. */
            done_at?: components["schemas"]["Time"];
            /** Format: int64 */
            files: number;
            /**
             * Format: int64
             * @description The user's id.
             */
            id: number;
            /** Format: int64 */
            messages: number;
            /** Format: int64 */
            reactions: number;
            /** Format: int64 */
            rooms: number;
            /** @description True if nothing was erased, because the name in the request did not match the deleted account with this id. */
            unmatched?: boolean;
            /** @description The user's name. Absent once the erasure is done. */
            user?: components["schemas"]["Name"];
        };
        ErasureAsked: {
            /** @description Whether the erasure has begun. Then all of the caller's sessions have ended. */
            erased: boolean;
            /** @description Otherwise the request, which waits for an admin. */
            request?: components["schemas"]["ErasureRequest"];
        };
        ErasureList: {
            /** @description Ordered by user id. */
            erasures: components["schemas"]["Erasure"][];
            next_cursor?: string;
        };
        /** @description A person's request to be erased. */
        ErasureRequest: {
            at: components["schemas"]["Time"];
            /** @description Absent while the request waits. */
            declined_at?: components["schemas"]["Time"];
            /**
             * Format: int64
             * @description The user's id.
             */
            id: number;
            /**
             * @description Only in the admins' list. `suspended`, `reported` (an open report is about one of the user's messages),
             *     `unconfirmed` (an unconfirmed session had set the password or factor that confirmed the request), or else `policy`.
             */
            reason?: string;
            user: components["schemas"]["Name"];
        };
        ErasureRequestList: {
            next_cursor?: string;
            /** @description Ordered by user id. */
            requests: components["schemas"]["ErasureRequest"][];
        };
        ExcerptPart: {
            /** @description Whether this part matches the query. */
            match: boolean;
            /** @description Plain text, never markup. */
            text: string;
        };
        /** @description A request for more time to handle deliveries. */
        ExtendDeliveries: {
            ids: components["schemas"]["DeliveryId"][];
            visibility_ms: components["schemas"]["Visibility"];
        };
        Extended: {
            /** @description The ids that were not extended, because their deliveries were settled or have been delivered again. */
            late: components["schemas"]["DeliveryId"][];
        };
        /**
         * Format: quorate-code
         * @description The six digits that an authenticator app shows, or a recovery code. Blanks and hyphens are ignored.
         * @example 123456
         */
        FactorCode: string;
        /** @description Whether a user has a password, and which second factors they have. */
        Factors: {
            /** @description Whether the user may add a password, a second factor or a key. */
            may_add: boolean;
            passkeys: components["schemas"]["Passkey"][];
            /** @description Whether the user has a password. */
            password: boolean;
            /**
             * Format: int64
             * @description The number of unused recovery codes.
             */
            recovery_codes: number;
            /**
             * @description True if the user is an admin and the policy's `admin_second_factor` is on. A password alone then gives no admin
             *     rights.
             */
            required: boolean;
            /** @description Whether the user has an authenticator app. */
            totp: boolean;
        };
        /** @description An event in the caller's feed. */
        FeedEvent: {
            data: unknown;
            /** @description The kind of event, such as `message`. */
            event: string;
            /** @description The position from which to resume after this event. */
            position: string;
        };
        /**
         * @description The events of `GET /v1/stream`, `GET /v1/sync`, and a WebSocket after `follow`. Each property is named after an
         *     event and describes its `data`.
         */
        FeedEvents: {
            blocked: components["schemas"]["BlockedEvent"];
            bookmark: components["schemas"]["FeedPlace"];
            data: components["schemas"]["DataEvent"];
            /** @description Only with `with=deltas`. */
            delta: components["schemas"]["Delta"];
            edit: components["schemas"]["Edited"];
            expired: components["schemas"]["FeedExpired"];
            invitation: components["schemas"]["InvitationEvent"];
            left: components["schemas"]["RoomPlace"];
            member: components["schemas"]["MemberEvent"];
            message: components["schemas"]["Message"];
            pin: components["schemas"]["PinEvent"];
            presence: components["schemas"]["Presence"];
            press: components["schemas"]["Press"];
            reaction: components["schemas"]["ReactionEvent"];
            read: components["schemas"]["ReadEvent"];
            receipt: components["schemas"]["ReceiptEvent"];
            redact: components["schemas"]["Redacted"];
            room: components["schemas"]["RoomEvent"];
            session: components["schemas"]["SessionEvent"];
            /** @description Only with `with=signals`. */
            signal: components["schemas"]["Signal"];
            slow_consumer: components["schemas"]["FeedPlace"];
            typing: components["schemas"]["TypingEvent"];
            user: components["schemas"]["UserEvent"];
        };
        /**
         * @description The feed cannot resume, because the requested position is too old. Load `/v1/overview` again, and open the feed at
         *     the position that it returns.
         */
        FeedExpired: {
            oldest: string;
            rev: components["schemas"]["Rev"];
        };
        /**
         * @description Optional kinds of events, which a client requests in `with` when it opens its feed.
         * @enum {string}
         */
        FeedExtra: "deltas" | "signals";
        /** @description The revision up to which the feed's events have been delivered. */
        FeedPlace: {
            rev: components["schemas"]["Rev"];
        };
        /**
         * FileInfo
         * @description An uploaded file. It never changes, unless it is deleted.
         */
        File: {
            /** Format: int64 */
            bytes: number;
            /** @description The SHA-256 of the content, in lower-case hexadecimal. */
            digest: string;
            /** Format: int64 */
            height?: number;
            id: components["schemas"]["FileId"];
            name?: string;
            /**
             * @description True if the file was attached to a message and has since been deleted. In that case, ignore the other fields
             *     except `id`.
             */
            removed?: boolean;
            /** @description The media type, which the node detects from the first bytes and, for office documents, the name. */
            type: string;
            /**
             * Format: int64
             * @description The displayed width in pixels, if the file is a picture.
             */
            width?: number;
        };
        /**
         * @description The `id` of an uploaded file.
         * @example 3f2a9c0b7d4e41f68a5b6c7d8e9f0a1b
         */
        FileId: string;
        /** @description A link that lets anyone read the file for a few minutes, without a token. */
        FileLink: {
            expires_at: components["schemas"]["Time"];
            /** @description A path with a query string, valid on every node. */
            url: string;
        };
        FileStore: {
            /** @description A text that describes the progress of the move, what delays it, or which files are not in `store`. */
            detail?: string;
            /** @description Whether existing files are still being moved to `store`. */
            moving: boolean;
            /** @description `nodes`, or `s3://BUCKET/PREFIX`. */
            store: string;
        };
        /** @description A problem that `quorate doctor` has found, with advice on how to fix it. */
        Finding: {
            advice: string;
            /** @description The code of the problem for scripts, such as `clock`. */
            kind: string;
            /**
             * Format: int64
             * @description Absent if the problem is one of the whole cluster.
             */
            node?: number;
            problem: string;
        };
        Findings: {
            findings: components["schemas"]["Finding"][];
        };
        FirebaseCredentials: {
            /** @description The text of the service account's JSON file. */
            service_account: string;
        };
        /** @description Subscribes to the caller's feed, like `GET /v1/stream`. A later `follow` replaces the earlier one. */
        Follow: {
            id: components["schemas"]["FrameId"];
            /** @description The position after which events start. If absent, only new events are sent. */
            position?: components["schemas"]["Position"];
            /** @description The users, at most 500, for whom the feed includes `presence` events. */
            presence?: components["schemas"]["Name"][];
            type: components["schemas"]["FollowType"];
        };
        /** @enum {string} */
        FollowType: "follow";
        /** @description A `follow` frame that also requests the optional events listed in `with`. */
        FollowWith: {
            id: components["schemas"]["FrameId"];
            /** @description The position after which events start. If absent, only new events are sent. */
            position?: components["schemas"]["Position"];
            /** @description The users, at most 500, for whom the feed includes `presence` events. */
            presence?: components["schemas"]["Name"][];
            type: components["schemas"]["FollowType"];
            with: components["schemas"]["FeedExtra"][];
        };
        Forwarded: {
            /** @description Whether the list ends early, because the next message is no longer available. */
            gone: boolean;
            /** @description The original, then its own original if it is a forward too, and so on. At most four. */
            messages: components["schemas"]["ForwardedMessage"][];
        };
        /** @description A message as it was when it was forwarded. */
        ForwardedMessage: {
            /** @description The name of the assistant that wrote the message for its sender. */
            assistant?: string;
            /** @description Only those that say how to show the text, such as `format`. */
            attributes?: components["schemas"]["Attributes"];
            /** @description To download one, name the forward in the query parameters `room` and `seq`. */
            files?: components["schemas"]["File"][];
            /** @description Like `seq` and `thread`, it is present only if the caller may read the message in its own room. */
            room?: string;
            sender: string;
            /** Format: int64 */
            sender_id: number;
            sent_at: components["schemas"]["Time"];
            seq?: components["schemas"]["MessageSeq"];
            text: string;
            thread?: components["schemas"]["MessageSeq"];
        };
        /**
         * @description An id that the client chooses for a frame, 1 to 128 visible ASCII characters. The response has the same id.
         * @example 17
         */
        FrameId: string;
        /**
         * @description An idempotency key, as in the `Idempotency-Key` header: 1 to 128 visible ASCII characters.
         * @example order-17
         */
        FrameKey: string;
        /**
         * Format: quorate-time
         * @description A time in RFC 3339 format, with any offset, not before 1970. The seconds may have up to 9 decimal places.
         * @example 2026-01-31T12:00:00Z
         */
        GivenTime: string;
        /** @description A consumer group, with its settings and its progress. */
        Group: {
            /** Format: int64 */
            acked: number;
            attempts_max: components["schemas"]["AttemptsMax"];
            /**
             * Format: int64
             * @description How far processing is behind: the number of store revisions after `position`.
             */
            behind: number;
            /**
             * Format: int64
             * @description The number of stored dead letters (changes whose delivery failed too often).
             */
            dead: number;
            /** Format: int64 */
            delivered: number;
            /**
             * Format: int64
             * @description The number of dead letters that were discarded, usually because there were too many.
             */
            dropped: number;
            events?: string[];
            group: components["schemas"]["Name"];
            /** @description The most recent range of changes that expired before they could be delivered. */
            lost?: components["schemas"]["Lost"];
            /** Format: int64 */
            pending: number;
            /** @description The position up to which all changes have been processed. */
            position: components["schemas"]["Position"];
            /** Format: int64 */
            redelivered: number;
            rev: components["schemas"]["Rev"];
            room?: components["schemas"]["Name"];
            visibility_ms: components["schemas"]["Visibility"];
        };
        GroupList: {
            consumers: components["schemas"]["Group"][];
            next_cursor?: string;
        };
        HandOverTicket: {
            ticket: string;
        };
        /**
         * Format: int32
         * @description Milliseconds after which an election candidate or a service instance is removed, unless the request is repeated as a heartbeat.
         * @example 10000
         */
        HeartbeatTtl: number;
        /** @description A lock that the caller holds. */
        HeldLock: {
            /**
             * Format: int64
             * @description The time until the lock expires. Count it from just before you sent the request. If 0, the lock may already be
             *     lost.
             */
            expires_in_ms: number;
            lock: string;
            mode: components["schemas"]["LockMode"];
            owner: string;
            /**
             * Format: int64
             * @description The fencing token, which increases with every grant.
             */
            token: number;
        };
        /** @description The first frame that a node sends on a connection. */
        Hello: {
            /**
             * Format: int64
             * @description The maximum size of a frame in bytes.
             */
            frame_bytes_max: number;
            /**
             * Format: int64
             * @description The maximum number of requests in flight on this socket. At the limit, the node stops reading until it has
             *     answered one.
             */
            in_flight_max: number;
            /**
             * Format: int64
             * @description The id of the leader, if this node knows it.
             */
            leader?: number;
            /** Format: int64 */
            node: number;
            /**
             * Format: int64
             * @description The time in milliseconds without any frame from the client after which the node sends a ping. The node closes
             *     the socket if the client stays silent for another such interval.
             */
            ping_interval_ms: number;
            /** Format: int64 */
            term: number;
        };
        /** @description An outgoing hook, with its settings and its progress. */
        Hook: {
            /** Format: int64 */
            acked: number;
            /**
             * Format: int64
             * @description How far processing is behind: the number of store revisions after `position`.
             */
            behind: number;
            /**
             * Format: int64
             * @description The number of stored dead letters (changes whose delivery failed too often).
             */
            dead: number;
            /** Format: int64 */
            delivered: number;
            /**
             * Format: int64
             * @description The number of dead letters that were discarded, usually because there were too many.
             */
            dropped: number;
            events?: string[];
            hook: components["schemas"]["Name"];
            /** @description The most recent range of changes that expired before they could be delivered. */
            lost?: components["schemas"]["Lost"];
            /** @description The reason why the hook is paused, if it is. `PUT` resumes it. */
            paused?: string;
            /** Format: int64 */
            pending: number;
            /** @description The position up to which all changes have been processed. */
            position: components["schemas"]["Position"];
            /** Format: int64 */
            redelivered: number;
            rev: components["schemas"]["Rev"];
            room?: components["schemas"]["Name"];
            url: string;
        };
        HookDelivery: {
            /** Format: int64 */
            attempts: number;
            event: string;
            /** @description The delivery's id, which is the position of its change in the change feed. */
            id: components["schemas"]["Position"];
            /** @description The reason for the last failure. */
            reason?: string;
            state: components["schemas"]["HookDeliveryState"];
        };
        HookDeliveryList: {
            deliveries: components["schemas"]["HookDelivery"][];
            next_cursor?: string;
        };
        /** @enum {string} */
        HookDeliveryState: "pending" | "failed" | "delivered";
        HookEvent: {
            data: unknown;
            /** @description Whether the content has since been deleted or hidden from the reader. If so, `data` is `{}`. */
            gone?: boolean;
            position: components["schemas"]["Position"];
            room?: components["schemas"]["Name"];
            timestamp: components["schemas"]["Time"];
            /** @description The kind of change, such as `message`. */
            type: string;
        };
        HookList: {
            hooks: components["schemas"]["Hook"][];
            next_cursor?: string;
        };
        /**
         * Format: quorate-hook-url
         * @description An `http://` or `https://` URL without a user or password. Its host must be public, or allowed by the nodes' settings.
         * @example https://crm.example.com/chat
         */
        HookUrl: string;
        /** @description A hook and its signing secret, as returned by `PUT`. */
        HookWithSecret: {
            /** Format: int64 */
            acked: number;
            /**
             * Format: int64
             * @description How far processing is behind: the number of store revisions after `position`.
             */
            behind: number;
            /**
             * Format: int64
             * @description The number of stored dead letters (changes whose delivery failed too often).
             */
            dead: number;
            /** Format: int64 */
            delivered: number;
            /**
             * Format: int64
             * @description The number of dead letters that were discarded, usually because there were too many.
             */
            dropped: number;
            events?: string[];
            hook: components["schemas"]["Name"];
            /** @description The most recent range of changes that expired before they could be delivered. */
            lost?: components["schemas"]["Lost"];
            /** @description The reason why the hook is paused, if it is. `PUT` resumes it. */
            paused?: string;
            /** Format: int64 */
            pending: number;
            /** @description The position up to which all changes have been processed. */
            position: components["schemas"]["Position"];
            /** Format: int64 */
            redelivered: number;
            rev: components["schemas"]["Rev"];
            room?: components["schemas"]["Name"];
            /** @description The signing secret in the Standard Webhooks format: `whsec_` followed by the key in base64. */
            secret: string;
            url: string;
        };
        /** @description What an `RTCPeerConnection` needs to reach the other participants. */
        Ice: {
            ice_servers: components["schemas"]["IceServer"][];
            /** @description Whether all media must go through a TURN server. */
            relay_only: boolean;
        };
        IceServer: {
            credential?: string;
            urls: string[];
            username?: string;
        };
        /** @description A user's identity in another sign-in system. */
        Identity: {
            /** @description The `iss` claim of the system's tokens. */
            issuer: components["schemas"]["Issuer"];
            /** @description The `sub` claim, which identifies the user in that system. */
            subject: components["schemas"]["Subject"];
        };
        IdentityList: {
            identities: components["schemas"]["Identity"][];
        };
        IdentityProof: {
            jwt: components["schemas"]["Jwt"];
        };
        /** @description Identifies the person for whom an import created an account. */
        ImportMark: {
            /** @description The person's address in the other system. */
            email: components["schemas"]["Email"];
        };
        Incoming: {
            name: components["schemas"]["Name"];
            /**
             * @description The member in whose name messages are posted. Absent if that user was deleted, or if the admin who named them
             *     is no longer an admin.
             */
            sender?: components["schemas"]["Name"];
        };
        IncomingList: {
            incoming: components["schemas"]["Incoming"][];
        };
        /** @description A new incoming hook with its URL, which is not shown again. */
        IncomingWithUrl: {
            name: components["schemas"]["Name"];
            sender: components["schemas"]["Name"];
            /** @description The secret URL. Anyone who knows it can post to the room. */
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
         * Format: quorate-peer-addr
         * @description The address of a service instance: `host:port`, with a port from 1 to 65535. An IPv6 address is in brackets.
         * @example 10.0.0.5:8080
         */
        InstanceAddress: string;
        /**
         * @description The health that an instance reports. `passing` and `warning` count as healthy.
         * @enum {string}
         */
        InstanceHealth: "passing" | "warning" | "critical";
        /** @description A room to which the caller is invited. */
        Invitation: {
            at: components["schemas"]["Time"];
            /** @description The user who sent the invitation. */
            by: string;
            kind: components["schemas"]["RoomKind"];
            /** @description The role that the invitation offers, if it names one. The user gets it only if `by` may still give it. */
            role?: components["schemas"]["Role"];
            room: components["schemas"]["Name"];
            title?: components["schemas"]["Title"];
        };
        InvitationEvent: {
            /** @description Whether the caller is invited. `false` means that the invitation has ended. */
            invited: boolean;
            rev: components["schemas"]["Rev"];
            room: components["schemas"]["Name"];
        };
        InvitationList: {
            invitations: components["schemas"]["Invitation"][];
        };
        /** @description An invite link that is not expired, used up or revoked. Its token is not included. */
        InviteLink: {
            /** @description The user who made it, or `root`. */
            by: string;
            created_at: components["schemas"]["Time"];
            /** @description The e-mail address to which the link was sent. */
            email?: string;
            /** Format: int64 */
            expires_in_ms: number;
            /** Format: int64 */
            id: number;
            /** @description What has become of the latest mail with this link. */
            mail?: components["schemas"]["MailOutcome"];
            role: components["schemas"]["InviteRole"];
            rooms: string[];
            /** Format: int64 */
            uses: number;
            /** Format: int64 */
            uses_max?: number;
        };
        InviteLinkList: {
            links: components["schemas"]["InviteLink"][];
            /** @description The roles that the caller may give. It is empty if the caller may not invite. */
            roles: components["schemas"]["InviteRole"][];
        };
        /** @description An invitation by e-mail. Its link works once. */
        InviteMail: {
            email: components["schemas"]["MailAddress"];
            /** @description `user` if absent. */
            role?: components["schemas"]["InviteRole"];
            rooms?: components["schemas"]["Name"][];
            /** @description The link's lifetime. Seven days if absent. */
            ttl_ms?: components["schemas"]["SessionTtl"];
        };
        /** @description Who besides admins may invite people, and which rooms new users join. */
        InvitePolicy: {
            /** @description Whether everybody but guests may invite. */
            all_users: boolean;
            /**
             * @description The rooms that new users join automatically. Bots, services, guests and users who were imported with an e-mail
             *     address do not join them.
             */
            default_rooms: string[];
            /** @description The users who may invite even without `all_users`. */
            inviters: string[];
        };
        /** @description The role and rooms that an invite link currently offers. */
        InvitePreview: {
            /** @description The display name of the link's creator. Absent for root. */
            by?: string;
            /** @description The e-mail address to which the link was sent. */
            email?: string;
            /**
             * @description Whether the invited e-mail address already belongs to an account, so that the link cannot be used to sign up. A
             *     signed-in user can still accept the link.
             */
            has_account: boolean;
            /** Format: int64 */
            password_chars_min: number;
            role: components["schemas"]["InviteRole"];
            rooms: string[];
            /** @description The imported account that the invited person takes over. The sign-up must name this user. */
            user?: string;
        };
        /**
         * @description The role of the account that an invited person creates.
         * @enum {string}
         */
        InviteRole: "user" | "guest" | "admin";
        InviteSignUp: {
            /** @description Ignored for an imported account, which keeps its display name. */
            display_name?: components["schemas"]["DisplayName"];
            password: components["schemas"]["Password"];
            token: string;
            user: components["schemas"]["Name"];
        };
        InviteToken: {
            token: string;
        };
        /** @description A user who is invited to a room. */
        Invited: {
            at: components["schemas"]["Time"];
            by: string;
            /** @description The role that the invitation offers, if it names one. The user gets it only if `by` may still give it. */
            role?: components["schemas"]["Role"];
            user: components["schemas"]["Name"];
        };
        InvitedList: {
            invited: components["schemas"]["Invited"][];
        };
        /**
         * Format: quorate-issuer
         * @description A system that signs users in, as named by the `iss` claim of its tokens: 1 to 512 bytes.
         * @example https://login.example.org
         */
        Issuer: string;
        /**
         * @description The rule for who may join a room. `invite`: Only users who are invited or added.
         * @enum {string}
         */
        Join: "open" | "invite";
        /**
         * Format: quorate-jwt
         * @description A JSON Web Token (RFC 7519) from an issuer that the nodes are configured to trust.
         * @example eyJhbGciOiJIUzI1NiJ9.e30.c2ln
         */
        Jwt: string;
        /**
         * @description A request to sign in with a JSON Web Token. In Rust, create it with `JwtSession::new`, because later versions may
         *     add fields.
         */
        JwtSession: {
            /** @description A label for the session, such as the name of the device. */
            device?: components["schemas"]["Device"];
            jwt: components["schemas"]["Jwt"];
        };
        /** @description The details of an API key, without its secret token. */
        KeyInfo: {
            created_at: components["schemas"]["Time"];
            /**
             * Format: int64
             * @description Absent if the key does not expire.
             */
            expires_in_ms?: number;
            /** Format: int64 */
            key: number;
            name: string;
            /** @description When a request with the key last succeeded. It may be ten minutes behind. */
            used_at?: components["schemas"]["Time"];
        };
        KeyList: {
            keys: components["schemas"]["KeyInfo"][];
        };
        /**
         * Format: quorate-kind
         * @description A kind of message: a name of at most 64 bytes. Usual ones are `text`, `action`, `system` and `notice`.
         * @example text
         */
        Kind: string;
        /** @description The title, description and picture of a linked web page. Display its texts as plain text, never as HTML. */
        LinkPreview: {
            description?: string;
            /** @description A JPEG of at most 240 by 240 pixels, as a `data:` URL. */
            picture?: string;
            /** @description The name that the site gives itself. Show the link's host too. */
            site?: string;
            title: string;
            /** @description The address to which the link leads. */
            url: string;
        };
        LinkPreviewList: {
            /** @description Only a message's first link gets a preview. */
            previews: components["schemas"]["LinkPreview"][];
        };
        ListedNode: {
            /** Format: int64 */
            id: number;
            /** @description Whether the node is still waiting for its vote. */
            joining: boolean;
            url: string;
        };
        /** @description The holders and waiters of a lock. */
        Lock: {
            /** @description The most recent forced release of the lock. */
            broken?: components["schemas"]["LockBroken"];
            /**
             * Format: int64
             * @description The total number of holders, including those not listed in `holders`.
             * @default 0
             */
            holder_count: number;
            /** @description The exclusive holder, or the first 100 shared holders. */
            holders: components["schemas"]["LockHolder"][];
            /** Format: int64 */
            last_token: number;
            lock: string;
            /** @description The mode in which the lock is held, or `exclusive` if it is free. */
            mode: components["schemas"]["LockMode"];
            /** @description The first 100 waiters, in the order in which they will get the lock. */
            queue: components["schemas"]["LockWaiter"][];
            /** Format: int64 */
            rev: number;
            /**
             * Format: int64
             * @description The total number of waiters, including those not listed in `queue`.
             */
            waiters: number;
        };
        /** @description A record of who forcibly released a lock, and why. */
        LockBroken: {
            at: components["schemas"]["Time"];
            by: components["schemas"]["Name"];
            reason: string;
        };
        LockChange: {
            lock: components["schemas"]["Name"];
        };
        /**
         * @description Any JSON value except null, at most 4 KiB as compact JSON and 64 levels deep. In an election, its numbers must be between -2^53 and 2^53.
         * @example {
         *       "host": "a.example.org"
         *     }
         */
        LockData: boolean | number | string | unknown[] | {
            [key: string]: unknown;
        };
        /** @description The events of `GET /v1/locks/{lock}/stream`. Each property is named after an event and describes its `data`. */
        LockEvents: {
            lock: components["schemas"]["Lock"];
        };
        LockHolder: {
            data?: components["schemas"]["LockData"];
            /** Format: int64 */
            expires_in_ms: number;
            owner: string;
            /** Format: int64 */
            token: number;
        };
        LockList: {
            locks: components["schemas"]["Lock"][];
            next_cursor?: string;
        };
        /**
         * @description Whether a lock has one holder or can have several. `shared`: Held together with other shared holders. Requires cluster version 4 or later.
         * @enum {string}
         */
        LockMode: "exclusive" | "shared";
        /**
         * @description The mode in which to acquire a lock: alone, or together with other shared holders.
         * @default exclusive
         * @enum {string}
         */
        LockModeAsked: "exclusive" | "shared";
        /**
         * Format: quorate-owner
         * @description A human-readable label for a lock's holder: 1 to 128 bytes without control characters.
         * @example worker-7
         */
        LockOwner: string;
        /**
         * Format: int32
         * @description Milliseconds for which a lock is held without a renewal, counted from the grant.
         * @example 10000
         */
        LockTtl: number;
        /**
         * Format: int32
         * @description Milliseconds to wait for a lock. With 0, the request does not wait.
         * @default 0
         * @example 30000
         */
        LockWait: number;
        LockWaiter: {
            /** @default exclusive */
            mode: components["schemas"]["LockMode"];
            owner: string;
            /** Format: int64 */
            waiting_ms: number;
        };
        /** @description A range of changes that expired from the store before they were delivered. */
        Lost: {
            from: components["schemas"]["Position"];
            to: components["schemas"]["Position"];
        };
        /**
         * Format: quorate-email
         * @description An email address to which the nodes can send: plain ASCII before the `@`, without quotes or a display name. White space around it is ignored, and an international domain becomes Punycode.
         * @example alice@example.org
         */
        MailAddress: string;
        MailOauth: {
            client_id: string;
            /** @description `client_credentials`, `refresh_token` or `service_account`. */
            grant: string;
            scope?: string;
            token_url: string;
        };
        /** @description What has become of a mail. */
        MailOutcome: {
            /** @description When the mail got this state, or was last refused. */
            at: components["schemas"]["Time"];
            /** @description What a waiting mail waits for: `recipient`, `account` or `connection`. */
            paused?: string;
            /** @description The server's answer, as plain text. Only admins get it for a pause of the account or the connection. */
            reason?: string;
            retry_at?: components["schemas"]["Time"];
            /** @description `waiting`, `sent` (the SMTP server has taken it), `refused`, `expired`, or `withdrawn` if it was no longer needed. */
            state: string;
        };
        MailPause: {
            /** @description The server's answer, or why there was none. */
            reason: string;
            retry_at: components["schemas"]["Time"];
            since: components["schemas"]["Time"];
            /** @description `account` or `connection`. */
            subject: string;
        };
        MailRecipient: {
            email: components["schemas"]["MailAddress"];
        };
        MailServer: {
            base_url: string;
            certificate?: string;
            /** Format: int64 */
            digest_after_ms: number;
            host: string;
            oauth?: components["schemas"]["MailOauth"];
            /** Format: int32 */
            port: number;
            security: string;
            sender: string;
            user?: string;
        };
        MailStatus: {
            /** @description Whether mails are sent slowly, because the server has complained about their rate. */
            paced?: boolean;
            /** @description Present while all mails wait. */
            pause?: components["schemas"]["MailPause"];
            /** @description Absent if the cluster sends no e-mail. */
            server?: components["schemas"]["MailServer"];
            /**
             * Format: int64
             * @description The number of mails that wait to be sent.
             */
            unsent: number;
        };
        MailSupport: {
            /** @description Whether the cluster has an SMTP server. */
            enabled: boolean;
        };
        MailToken: {
            token: string;
        };
        MatrixAppList: {
            /** @description All blocks, on every page. */
            blocked: components["schemas"]["BlockedMatrixApp"][];
            next_cursor?: string;
            /** @description The sessions of apps, oldest first. */
            sessions: components["schemas"]["MatrixAppSession"][];
        };
        MatrixAppSession: {
            /** @description The app's address: the host that got the sign-in, or the app's URL scheme with its parts reversed. */
            app: string;
            /** @description It can be up to a day too early. */
            last_used_at: components["schemas"]["Time"];
            /** @description What the app calls itself. Nobody has checked it. */
            name?: string;
            /**
             * Format: int64
             * @description The session's number.
             */
            session: number;
            user: components["schemas"]["Name"];
        };
        MatrixStatus: {
            /** @description Whether the answering node runs with `--auth on`. Otherwise it serves no Matrix clients. */
            auth: boolean;
            /**
             * Format: int64
             * @description The id of the room that is being prepared.
             */
            preparing_room?: number;
            /** @description Whether Matrix clients are served. It is false while the existing rooms are prepared. */
            ready: boolean;
            /** @description The part of a Matrix user id after the colon. It is absent until the Matrix API is enabled. */
            server_name?: string;
        };
        /** @description The identity of the caller. */
        Me: {
            /** @description True if the user is a guest, and so has the rights that the policy gives to guests. Absent otherwise. */
            guest?: boolean;
            /**
             * Format: int64
             * @description The user's id, or 0 for root.
             */
            id: number;
            role: components["schemas"]["UserRole"];
            /**
             * Format: int64
             * @description The id of the session that made the request.
             */
            session?: number;
            /** @description The user's name, or `root` for the built-in administrator, whose role is `admin`. */
            user: string;
        };
        Member: {
            /**
             * @description Present if the user was only invited. The user is not a member yet, so the time, the sequence number and the
             *     revision are 0.
             */
            invited?: boolean;
            joined_at: components["schemas"]["Time"];
            joined_seq: components["schemas"]["Seq"];
            rev: components["schemas"]["Rev"];
            role: components["schemas"]["Role"];
            user: components["schemas"]["Name"];
        };
        /** @description A user joined or left the room, changed role or name, or was banned or unbanned. */
        MemberEvent: {
            /** @description `true` if the user was banned, or `false` if a ban was lifted. */
            banned?: boolean;
            rev: components["schemas"]["Rev"];
            /** @description The user's role. Absent if the user is not a member. */
            role?: components["schemas"]["Role"];
            room: components["schemas"]["Name"];
            /** @description The room's summary, if the caller is the user who joined. Only in a feed. */
            summary?: components["schemas"]["Summary"];
            user: components["schemas"]["Name"];
            /** @description The user's previous name, after a rename. */
            was?: components["schemas"]["Name"];
        };
        MemberList: {
            members: components["schemas"]["Member"][];
            next_cursor?: string;
        };
        /** @description The message numbers up to which a member has received and read a room's messages. */
        MemberReceipt: {
            delivered: components["schemas"]["Seq"];
            read: components["schemas"]["Seq"];
            user: components["schemas"]["Name"];
        };
        /**
         * @description What a room's plain members may do, as its moderators always may. An absent field is `false`. In a room that a Matrix
         *     client created, these are its power levels.
         */
        MembersMay: {
            /** @description Add and invite people, without a role. Guests never may. */
            add?: boolean;
            /** @description Mention the whole room. */
            mention_room?: boolean;
            /** @description Pin and unpin messages. */
            pin?: boolean;
            /** @description Set the attribute `topic`. */
            topic?: boolean;
        };
        /** @description A change to what a room's plain members may do. Omitted fields are unchanged, and null means `false`. */
        MembersMayPatch: {
            add?: boolean | null;
            mention_room?: boolean | null;
            pin?: boolean | null;
            topic?: boolean | null;
        };
        /** @description A message that mentions the caller. */
        Mention: {
            message: components["schemas"]["Message"];
            /** @description The revision of the send or the edit that first mentioned the caller. */
            rev: components["schemas"]["Rev"];
            unread: boolean;
        };
        MentionList: {
            mentions: components["schemas"]["Mention"][];
            next_cursor?: string;
        };
        /** @description The members of a room that the requested names refer to. */
        MentionLookup: {
            /**
             * @description The users who belong to a requested user group but are not members of the room. Empty unless the caller may list
             *     all users.
             */
            absent: string[];
            /** @description Whether users are notified when an edit adds a mention of them. That needs cluster version 6. */
            edits_notify: boolean;
            /**
             * @description The user ids of up to 500 members, to copy into the message's attribute `mention_ids`. Empty unless the caller
             *     may list all users and the cluster version is at least 6.
             */
            mention_ids: number[];
            /** @description The names of up to 50 members, to copy into the `mentions` of a message. */
            mentions: string[];
            /**
             * Format: int64
             * @description The number of matching members who fit into neither `mentions` nor `mention_ids`.
             */
            omitted: number;
            /** @description The names that match no group and no member. `ANN` is also unknown if it could mean both `Ann` and `ann`. */
            unknown: string[];
        };
        /**
         * @description The names of the mentioned members, or `"room"` to mention everyone in the room.
         * @example [
         *       "ada"
         *     ]
         */
        Mentions: string[] | "room";
        Message: {
            /**
             * @description The name of the assistant that wrote the message for its sender. Only the server and imports set this field.
             *     The assistant chose the name, so show it beside the sender's, and never in its place.
             */
            assistant?: string;
            attributes?: components["schemas"]["Attributes"];
            buttons?: components["schemas"]["Button"][];
            client_id?: components["schemas"]["ClientId"];
            /**
             * Format: int64
             * @description A running total of the room's messages that can count as unread, up to and including this one. The total leaves
             *     out imported messages, `system` messages and replies in threads. Absent if 0.
             */
            count?: number;
            edited_at?: components["schemas"]["Time"];
            files?: components["schemas"]["File"][];
            /** @description Whether the message shows another one, which `GET /v1/rooms/{room}/messages/{seq}/forwarded` returns. */
            forward?: boolean;
            /**
             * @description The sanitised HTML of a Matrix client, to show in place of the text unless it is empty. It is empty if only an
             *     app has set the attribute `matrix_html`.
             */
            html?: string;
            /** @description Whether a streaming message ended because nothing was appended for a minute, or was imported unfinished. */
            interrupted?: boolean;
            kind: components["schemas"]["Kind"];
            mentions?: components["schemas"]["Mentions"];
            /**
             * Format: int64
             * @description The revision that added the preview of the message's link. Absent if there is no preview.
             */
            preview_rev?: number;
            redacted_at?: components["schemas"]["Time"];
            reply_to?: components["schemas"]["MessageSeq"];
            rev: components["schemas"]["Rev"];
            room: components["schemas"]["Name"];
            sender: components["schemas"]["Name"];
            /**
             * Format: int64
             * @description The sender's user id, which survives renames; 0 for root. It can be absent while the cluster still has nodes of
             *     an older release.
             */
            sender_id?: number;
            sent_at: components["schemas"]["Time"];
            seq: components["schemas"]["Seq"];
            /** @description `true` while a streaming message grows, and `false` when it has ended. Absent for other messages. */
            streaming?: boolean;
            text?: components["schemas"]["Text"];
            /** @description The seq of the thread's root message, if this message is a reply in a thread. */
            thread?: components["schemas"]["MessageSeq"];
        };
        /** @description What the rule for notifications says about a message and the caller. */
        MessageConcern: {
            /**
             * @description Why the message concerns the caller: `reminder`, `call`, `mention`, `direct`, `keyword`, `thread`, or `message`
             *     for any other message of their rooms. Later releases may add values. It is absent if the message does not
             *     concern them, for example because they have blocked its sender.
             */
            concern?: string;
            /** @description Whether the message notifies the caller now, given their levels, pause, quiet hours and read position. */
            notifies: boolean;
            /** @description The revision of the send or the edit that notifies. Only if `notifies` is true. */
            rev?: components["schemas"]["Rev"];
        };
        /**
         * @description A merge patch (RFC 7396) for a message. Omitted fields are unchanged.
         * @example {
         *       "text": "hello, everyone"
         *     }
         */
        MessageEdit: {
            /**
             * @description Attributes to merge into those of the message. An attribute set to null is removed. `"attributes": null` removes
             *     all of them.
             */
            attributes?: components["schemas"]["Attributes"] | null;
            /** @description All buttons that the message is to have. An empty list removes them. */
            buttons?: components["schemas"]["Button"][];
            /** @description The ids of all files that the message is to have. */
            files?: components["schemas"]["FileId"][];
            /** @description An empty list removes the mentions. */
            mentions?: components["schemas"]["Mentions"];
            /**
             * @description `false` finishes a streaming message. The edit must then include the final `text`.
             * @enum {boolean}
             */
            streaming?: false;
            text?: components["schemas"]["Text"];
        };
        MessagePage: {
            first_seq: components["schemas"]["Seq"];
            last_seq: components["schemas"]["Seq"];
            messages: components["schemas"]["Message"][];
            more_after: boolean;
            more_before: boolean;
        };
        /** @description Names a message. */
        MessagePlace: {
            room: components["schemas"]["Name"];
            seq: components["schemas"]["MessageSeq"];
        };
        /** @description An earlier text of a message. */
        MessageRevision: {
            /** @description The time of the send or edit that wrote this text. */
            at: string;
            /**
             * Format: int64
             * @description The store revision at which this text was written.
             */
            rev: number;
            text: string;
        };
        /**
         * Format: int64
         * @description The sequence number of a message in its room, starting at 1.
         * @example 3
         */
        MessageSeq: number;
        /** @description The delivery and read status of a message. */
        MessageStatus: {
            /**
             * Format: int64
             * @description The number of those members who have received the message on a device.
             */
            delivered: number;
            /**
             * Format: int64
             * @description The number of members other than the sender.
             */
            members: number;
            /**
             * Format: int64
             * @description The number of those members who have read the message.
             */
            read: number;
            /** @description `read` or `delivered` once that is true for all other members. Otherwise, or if there are none, `committed`. */
            status: string;
        };
        /**
         * @description A request that rejects deliveries, so that they are delivered again. The deliveries that followed in the same room
         *     are repeated too.
         */
        Nack: {
            delay_ms?: components["schemas"]["NackDelay"];
            ids: components["schemas"]["DeliveryId"][];
            /** @description The reason for the failure. It is shown if the change fails too often and becomes a dead letter. */
            reason?: components["schemas"]["BusReason"];
        };
        /**
         * Format: int32
         * @description Milliseconds to wait after a `nack` (negative acknowledgement) before the changes of the same room are delivered again.
         * @default 0
         * @example 1000
         */
        NackDelay: number;
        /**
         * Format: quorate-name
         * @description A name: 1 to 128 bytes of UTF-8 in normalization form C, without white space, control characters or `/`.
         * @example alice
         */
        Name: string;
        Namespace: {
            /** @description Whether only the service may create these users or aliases. */
            exclusive: boolean;
            /**
             * Format: quorate-regex
             * @description A regular expression that matches at the beginning of an id.
             * @example @irc_.*
             */
            regex: string;
        };
        Namespaces: {
            /** @default [] */
            aliases: components["schemas"]["Namespace"][];
            /** @default [] */
            rooms: components["schemas"]["Namespace"][];
            /** @default [] */
            users: components["schemas"]["Namespace"][];
        };
        /** @description The fields of an application service's registration file, without its `id`. */
        NewAppService: {
            /**
             * @description The token with which the service calls the nodes. It must not look like a token of this cluster.
             * @example a-long-random-text
             */
            as_token: string;
            /**
             * @description The token with which the nodes call the service.
             * @example another-long-random-text
             */
            hs_token: string;
            /**
             * @description The three lists may have at most 32 entries together.
             * @default {
             *       "aliases": [],
             *       "rooms": [],
             *       "users": []
             *     }
             */
            namespaces: components["schemas"]["Namespaces"];
            /** @description The protocols about which clients can ask the service. They are ignored below cluster version 6. */
            protocols?: string[];
            /** @description Whether `--user-rate-limit` applies to the service's requests. The default is true. */
            rate_limited?: boolean;
            /** @description Whether the service gets receipts, typing and presence. It is ignored below cluster version 6. */
            receive_ephemeral?: boolean;
            /**
             * @description The service's own user, who is created if necessary. It must not begin with `deleted/`.
             * @example bridge
             */
            sender_localpart: string;
            /** @description Where every node reaches the service. Without it, the service gets no events. */
            url?: components["schemas"]["HookUrl"];
        };
        NewAuthRule: {
            /**
             * @description With `true`, nodes may serve clients without `--auth on`. With `false`, that setting becomes required as soon as
             *     all nodes run with it.
             */
            waived: boolean;
        };
        NewBackupSchedule: {
            /**
             * Format: int64
             * @description The time between two bases, which are copies of the whole state.
             */
            every_ms: number;
            /**
             * Format: int64
             * @description How long a base and the log after it are kept: at least twice `every_ms`, and at most 3660 days. The last base
             *     that passed a trial restore, and all later ones, are kept even if they are older.
             */
            keep_ms: number;
            /**
             * Format: quorate-backup-place
             * @description `s3://BUCKET/PREFIX`, or the absolute path of a directory that all nodes share.
             */
            place: string;
        };
        /** @description The duration and reason of a ban. In Rust, start from `Default::default()`, because later versions may add fields. */
        NewBan: {
            /** @description The reason for the ban, which the banned user can usually read too. */
            reason?: components["schemas"]["Title"];
            /** @description The time at which the ban ends. If absent, the ban is permanent. */
            until?: components["schemas"]["GivenTime"];
        };
        NewCall: {
            peer: components["schemas"]["Peer"];
            /**
             * @description Whether the call starts with cameras on.
             * @default false
             */
            video: boolean;
        };
        /**
         * @description The settings of a check, which is a service that approves messages before they are stored. In Rust, start from
         *     `Default::default()`, because later versions may add fields.
         */
        NewCheck: {
            on_failure: components["schemas"]["OnFailure"];
            /** @description The only room to check. If absent, all rooms are checked. */
            room?: components["schemas"]["Name"];
            /**
             * Format: int32
             * @description How long a send waits for the check, at most 3000. The default is 1000.
             */
            timeout_ms?: number;
            url: components["schemas"]["HookUrl"];
        };
        NewData: {
            /** @description Any JSON value except null. */
            value: unknown;
        };
        /** @description Give either `file` or `alias_of`. */
        NewEmoji: {
            /** @description The emoji that gets this further name. For its maker and for admins. */
            alias_of?: components["schemas"]["EmojiName"];
            /** @description A PNG, JPEG, GIF or WebP of at most 1 MiB and 2048 pixels a side, which the caller has uploaded. */
            file?: components["schemas"]["FileId"];
        };
        NewFileStore: {
            /** @description `nodes`, or `s3://BUCKET/PREFIX`. */
            store: string;
        };
        NewForward: {
            /** @description What the caller says about it. It must not have `streaming`. */
            comment?: components["schemas"]["NewMessage"];
            /** @description A message that the caller may read without an admin's rights. */
            original: components["schemas"]["MessagePlace"];
        };
        NewHandOver: {
            /** @description What the page takes along. The node does not read it. */
            content: string;
        };
        /**
         * @description An identity to link to a user. Users prove it with a JSON Web Token; admins may give the issuer and subject
         *     directly.
         */
        NewIdentity: components["schemas"]["Identity"] | components["schemas"]["IdentityProof"];
        NewIncoming: {
            name: components["schemas"]["Name"];
            /** @description The member in whose name messages are posted. Defaults to the caller. Only admins may name someone else. */
            sender?: components["schemas"]["Name"];
        };
        NewInviteLink: {
            /** @description `user` if absent. */
            role?: components["schemas"]["InviteRole"];
            rooms?: components["schemas"]["Name"][];
            /** @description The link's lifetime. Seven days if absent. */
            ttl_ms?: components["schemas"]["SessionTtl"];
            /**
             * Format: int64
             * @description How many people can use the link. Any number if absent.
             */
            uses_max?: number;
        };
        NewInvitePolicy: {
            all_users: boolean;
            default_rooms: components["schemas"]["Name"][];
            inviters: components["schemas"]["Name"][];
        };
        NewKey: {
            /** @description What the key is for. */
            name: components["schemas"]["Device"];
            /** @description The key's lifetime. If absent, the key does not expire. */
            ttl_ms?: components["schemas"]["SessionTtl"];
        };
        NewLeader: {
            /** Format: int64 */
            leader: number;
        };
        /**
         * @description How to get access tokens. Give `token_url`, `client_id` and `client_secret`, and for Gmail also `refresh_token`. Or
         *     give `service_account`. The secrets are never shown again.
         */
        NewMailOauth: {
            client_id?: string;
            client_secret?: string;
            refresh_token?: string;
            /** @description Defaults to Microsoft 365's scope for client credentials, and to Gmail's for a service account. */
            scope?: string;
            /** @description The JSON file of a Google service account with domain-wide delegation. */
            service_account?: string;
            token_url?: string;
        };
        NewMailServer: {
            /**
             * Format: quorate-base-url
             * @description The URL of the chat page. Links in mails lead there.
             *     It must not contain `@`, `?` or `#`.
             * @example https://example.org
             */
            base_url: string;
            /** @description The server's self-signed certificate, or that of its authority, in PEM. Needs cluster version 7. */
            certificate?: string;
            /**
             * Format: int32
             * @description How long a message stays unread before it causes a digest: 15 minutes by default, a day at most. 0 turns digests off.
             */
            digest_after_ms?: number;
            /**
             * Format: quorate-host
             * @description A host name or an IP address, without a port.
             * @example smtp.example.org
             */
            host: string;
            /** @description Signs `user` in with OAuth instead of a password. Needs cluster version 7. */
            oauth?: components["schemas"]["NewMailOauth"];
            /**
             * Format: quorate-mail-login
             * @description Required with `user`, unless there is `oauth`. It is never shown again.
             */
            password?: string;
            /**
             * Format: int32
             * @description Defaults to 587 for `starttls`, 465 for `tls` and 25 for `none`.
             */
            port?: number;
            /**
             * @description `starttls` (the default), `tls` or `none`.
             * @example starttls
             */
            security?: string;
            /**
             * Format: quorate-mailbox
             * @description The sender, such as `Chat <chat@example.org>`.
             * @example chat@example.org
             */
            sender: string;
            /**
             * Format: quorate-mail-login
             * @description Required with `password` or `oauth`. It cannot be combined with the security `none`.
             */
            user?: string;
        };
        NewMatrix: {
            /**
             * Format: quorate-server-name
             * @description A domain in lower case, with an optional port from 1 to 65535. It cannot be changed later.
             * @example example.com
             */
            server_name: string;
        };
        /**
         * @description A message to send, with an optional thread, mentions and files. In Rust, create it with `Post::new`, because later
         *     versions may add fields.
         */
        NewMessage: {
            attributes?: components["schemas"]["Attributes"];
            /**
             * @description Buttons and lists to show below the message. A message cannot have them while it starts streaming, nor in a
             *     forward or a schedule. An edit can add them.
             */
            buttons?: components["schemas"]["Button"][];
            client_id?: components["schemas"]["ClientId"];
            /** @description The ids of the files to attach. The sender must be allowed to read them. */
            files?: components["schemas"]["FileId"][];
            kind?: components["schemas"]["Kind"];
            mentions?: components["schemas"]["Mentions"];
            reply_to?: components["schemas"]["MessageSeq"];
            /** @description Whether text will be appended to the message until an edit finishes it. */
            streaming?: boolean;
            text: components["schemas"]["Text"];
            /**
             * @description The seq of a thread's root message, to send this message as a reply in that thread. Such a reply cannot mention
             *     `"room"`.
             */
            thread?: components["schemas"]["MessageSeq"];
        };
        /** @description A node to add to the cluster, optionally replacing another. */
        NewNode: {
            /** @description The node's URL for clients: `http://host:port`, or `https://host:port` from cluster version 4 on. */
            client_url: components["schemas"]["ClientUrl"];
            id: components["schemas"]["NodeId"];
            /**
             * @description The node's address for other nodes: `host:port`.
             *     It must differ from the address in `client_url`.
             */
            peer_addr: components["schemas"]["PeerAddr"];
            /** @description The node to replace. It must differ from `id`. */
            replaces?: components["schemas"]["NodeId"];
        };
        NewPasskey: {
            /** @description The result of calling `toJSON()` on the credential that the browser has created. */
            credential: {
                [key: string]: unknown;
            };
            name: components["schemas"]["Device"];
        };
        NewPassword: {
            password: components["schemas"]["Password"];
            token: string;
        };
        /** @description The presence that the caller sets. In Rust, start from `Default::default()`, because later versions may add fields. */
        NewPresence: {
            state: components["schemas"]["PresenceState"];
            /** @description A status text, such as `in a meeting`. */
            status?: components["schemas"]["DisplayName"];
        };
        NewPress: {
            button: components["schemas"]["ButtonId"];
            /** @description The chosen option. It is required for a list, and refused for any other button. */
            option?: components["schemas"]["ButtonId"];
        };
        NewPreviewSettings: {
            /** @description With `false`, existing previews stay. */
            enabled: boolean;
        };
        /** @description The push credentials and settings of a mobile app. Set either `firebase` or `apple`. */
        NewPushApp: {
            apple?: components["schemas"]["AppleCredentials"];
            firebase?: components["schemas"]["FirebaseCredentials"];
            /** @description Whether to leave the text, the room's title and the file's name out of what Firebase or Apple receives. */
            hide_text?: boolean;
            /**
             * @description A URL to use instead of Firebase's or Apple's. The server must speak HTTP/2.
             *     The URL has no query or fragment. It needs HTTPS, unless its host is a private IP address.
             */
            url?: components["schemas"]["PushUrl"];
        };
        /**
         * @description A request to redact one user's messages in a room. Set either `sender` or `sender_id`. In Rust, start from
         *     `Default::default()`, because later versions may add fields.
         */
        NewRedactions: {
            after?: components["schemas"]["Seq"];
            before?: components["schemas"]["Seq"];
            sender?: components["schemas"]["Name"];
            /**
             * Format: int64
             * @description The sender's user id, which also works for a deleted user.
             */
            sender_id?: number;
        };
        NewReminder: {
            /** @description A message that the caller may forward. */
            about?: components["schemas"]["MessagePlace"];
            /** @description At most 366 days ahead. */
            remind_at: components["schemas"]["GivenTime"];
            /** @description It is required without `about`. */
            text?: components["schemas"]["Text"];
        };
        NewRemoval: {
            /** @description With `take_over`, the new owner of the rooms that have no other. The default is the caller. Root must name one. */
            owner?: components["schemas"]["Name"];
            /** @description Whether the caller takes over what others would lose. Required if the user has dependents. */
            take_over?: boolean;
            /**
             * Format: int64
             * @description The user's id. With it, the request is safe to repeat, also after the name has passed to somebody else.
             */
            user_id?: number;
        };
        NewReport: {
            reason: components["schemas"]["Title"];
        };
        NewRoom: {
            attributes?: components["schemas"]["Attributes"];
            kind: components["schemas"]["RoomKind"];
            /** @description `false` keeps the room out of all lists and searches of non-members, and gives it an id that cannot be guessed. Not for a direct room. */
            listed?: boolean;
            members?: components["schemas"]["Name"][];
            members_may?: components["schemas"]["MembersMay"];
            /** @description It must not be `.` or `..`, or contain invisible characters that no script or emoji needs. */
            room: components["schemas"]["Name"];
            title?: components["schemas"]["Title"];
        };
        NewScheduled: {
            /** @description The message must not have `client_id` or `streaming`. Its files must have been uploaded by the caller. */
            message: components["schemas"]["NewMessage"];
            room: components["schemas"]["Name"];
            /** @description At most 366 days ahead. Without it, the message is due now. */
            send_at?: components["schemas"]["GivenTime"];
        };
        /** @description A request to sign in with a password. */
        NewSession: {
            /** @description A label for the session, such as the name of the device. */
            device?: components["schemas"]["Device"];
            password: components["schemas"]["Password"];
            user: components["schemas"]["SignInName"];
        };
        /** @description Short-lived data for the members of a room. It is never stored. */
        NewSignal: {
            /** @description Any JSON of up to 16 KiB. */
            data?: components["schemas"]["AnyValue"];
            /**
             * @description The only member who gets the signal. If absent, the signal is for all members. Required in a room with more than
             *     1000 members.
             */
            to?: components["schemas"]["Name"];
            /** @description A name that the app chooses. */
            type: components["schemas"]["Kind"];
        };
        /** @description The terms of a suspension. In Rust, start from `Default::default()`, because later versions may add fields. */
        NewSuspension: {
            /**
             * Format: quorate-suspension-reason
             * @description The reason, which the suspended user sees: 1 to 1024 bytes without control characters.
             * @example spam
             */
            reason: string;
            /** @description The time at which the suspension ends. If absent, it lasts until an admin lifts it. */
            until?: components["schemas"]["GivenTime"];
        };
        /** @description An authenticator app's secret, and a code that it shows now. */
        NewTotp: {
            code: components["schemas"]["FactorCode"];
            /**
             * Format: quorate-totp-secret
             * @description At least 16 bytes in base32.
             */
            secret: string;
        };
        NewUndo: {
            /**
             * Format: int64
             * @description How long a deletion can be undone. This also applies to earlier deletions that are not final yet. With 0,
             *     deletions are final at once.
             */
            within_ms: number;
        };
        NewUser: {
            attributes?: components["schemas"]["Attributes"];
            display_name?: components["schemas"]["DisplayName"];
            email?: components["schemas"]["Email"];
            password?: components["schemas"]["Password"];
            user: components["schemas"]["Name"];
        };
        NewUserGroup: {
            members: components["schemas"]["Name"][];
        };
        /** @description A request for the next deliveries of a consumer group. */
        Next: {
            max?: components["schemas"]["DeliveriesMax"];
            wait_ms?: components["schemas"]["PollWait"];
        };
        /** @description An object without known fields. */
        NoData: Record<string, never>;
        NodeErasure: {
            /** @description What the node is doing, or what is wrong. Absent if it is done. */
            detail?: string;
            /**
             * Format: int64
             * @description The revision of the latest erasure request that the node has carried out. Absent if the node is unreachable.
             */
            finished?: number;
            /** Format: int64 */
            id: number;
            /** @description `done`, `working`, `blocked` or `unreachable`. */
            state: string;
        };
        /** @description Any frame that a node can send. */
        NodeFrame: components["schemas"]["SocketNews"] | components["schemas"]["SocketAppended"];
        NodeHash: {
            /** @description Whether this node's hash differs from the majority's or, if there is no majority, from any voter's. */
            differs: boolean;
            /** @description The reason why the node returned no hash. */
            error?: string;
            /** @description The hash of the node's state, as 32 hexadecimal digits. */
            hash?: string;
            /** Format: int64 */
            id: number;
        };
        /**
         * Format: int64
         * @description A node's id.
         * @example 4
         */
        NodeId: number;
        /** @description The URLs at which clients reach the cluster's nodes. */
        NodeList: {
            cluster_id: string;
            /** @description Whether the responding node is ready. If it is not, its list may be outdated, so ask another node. */
            current: boolean;
            /** @description Empty if the cluster was set up with a domain, unless the request went to a node's own URL. */
            nodes: components["schemas"]["ListedNode"][];
            /** @description Whether the request had the headers that a proxy adds. */
            proxied: boolean;
            /** @description The value of the header `X-Quorate-Node-List` for this list. */
            tag: string;
        };
        /** @description An empty JSON object. */
        Nothing: Record<string, never>;
        /**
         * @description The messages that trigger a notification. The level `mentions` covers mentions, messages in direct rooms, replies in
         *     followed threads, and calls that ring.
         * @enum {string}
         */
        NotificationLevel: "all" | "mentions" | "nothing";
        /** @description The preferences for all of a user's devices and mails. */
        NotificationPreferences: {
            /** @description Words or phrases that notify like a mention. */
            keywords: string[];
            /** @description The language of notifications and mails, as a BCP 47 tag. */
            language?: string;
            /** @description Whether mails may hold the text of messages. */
            mail_has_text: boolean;
            /** @description Nothing notifies the user before this time. It may be in the past. */
            paused_until?: components["schemas"]["Time"];
        };
        /** @description The preferences to change. Those that are left out stay as they are. */
        NotificationPreferencesPatch: {
            /** @description Replaces all keywords. Blanks around a keyword and repeated keywords are dropped. */
            keywords?: string[];
            /** @description A BCP 47 tag, such as `de` or `pt-BR`. Null removes the language. */
            language?: string | null;
            /** @description Whether mails may hold the text of messages. */
            mail_has_text?: boolean;
            /** @description Pauses all notifications until this time. Null ends the pause. */
            paused_until?: components["schemas"]["Time"] | null;
        };
        /** @description The notification settings for all of a user's devices. */
        NotificationSettings: {
            level: components["schemas"]["NotificationLevel"];
            quiet_hours?: components["schemas"]["QuietHours"];
        };
        /**
         * @description What happens to a message if its check gives no valid answer in time.
         * @enum {string}
         */
        OnFailure: "allow" | "refuse";
        /** @description The settings of a session that an admin opens for a user. */
        OpenSession: {
            device?: components["schemas"]["Device"];
            /** @description The session's lifetime. If absent, the usual session lifetime applies. */
            ttl_ms?: components["schemas"]["SessionTtl"];
        };
        Overview: {
            /** @description The caller's pending invitations. Only on the first page. */
            invitations?: components["schemas"]["Invitation"][];
            next_cursor?: string;
            /** @description The position from which to follow the feed to keep this overview up to date. */
            position: string;
            /** @description The caller's rooms, most recently active first. */
            rooms: components["schemas"]["Summary"][];
        };
        OwnEmail: {
            /** @description What has become of the mail with the confirmation link. */
            confirmation?: components["schemas"]["MailOutcome"];
            confirmed: boolean;
            /** @description Whether a confirmed address gets digests. */
            digests: boolean;
            email?: components["schemas"]["Email"];
            /** @description The address that waits to be confirmed. */
            pending?: components["schemas"]["Email"];
            /** @description The server's answer, if it says that `email` does not exist. Digests stop until an address is confirmed again. */
            undeliverable?: string;
            /**
             * @description Who has vouched for `email`: `owner`, `login`, `admin`, `import`, or `nobody` if the user has only typed it.
             *     The first two have confirmed it.
             */
            vouched_by?: string;
        };
        /** @description Whether the caller may erase their account, and whether they have asked to. */
        OwnErasure: {
            policy: components["schemas"]["SelfErasure"];
            request?: components["schemas"]["ErasureRequest"];
        };
        /** @description A passkey or a security key. */
        Passkey: {
            created_at: components["schemas"]["Time"];
            /** Format: int64 */
            id: number;
            name: string;
            used_at?: components["schemas"]["Time"];
        };
        PasskeyList: {
            passkeys: components["schemas"]["Passkey"][];
        };
        PasskeyOptions: {
            /**
             * @description The argument of the browser's `PublicKeyCredential.parseCreationOptionsFromJSON()` or
             *     `parseRequestOptionsFromJSON()`. Its challenge works once, within five minutes.
             */
            public_key: {
                [key: string]: unknown;
            };
        };
        PasskeySession: {
            /** @description The result of calling `toJSON()` on the credential that the browser has returned. */
            credential: {
                [key: string]: unknown;
            };
            device?: components["schemas"]["Device"];
        };
        /**
         * @description A request to begin a sign-in with a passkey. To use the passkey as a second factor, give `user` and `password`. To
         *     sign in with only the passkey, omit both.
         */
        PasskeyStart: {
            password?: components["schemas"]["Password"];
            user?: components["schemas"]["SignInName"];
        };
        /**
         * Format: quorate-password
         * @description A password of 1 to 1024 bytes. It is hashed before it is stored, and is never returned.
         * @example correct horse battery staple
         */
        Password: string;
        PasswordChange: {
            old_password: components["schemas"]["Password"];
            password: components["schemas"]["Password"];
        };
        /** @description A one-time token with which a user can set a new password. */
        PasswordToken: {
            expires_at: components["schemas"]["Time"];
            token: string;
            user: components["schemas"]["Name"];
        };
        /**
         * @description An id that identifies a device in a call. Choose a new random id each time you start or join a call.
         * @example k3J9xQ2m
         */
        Peer: string;
        /**
         * Format: quorate-peer-addr
         * @description A node's address for other nodes: `host:port`.
         * @example 127.0.0.1:7204
         */
        PeerAddr: string;
        /** @description An app on a phone, which gets notifications through Firebase or Apple. */
        Phone: {
            /** @description The name under which an admin has stored the app's credentials. */
            app: components["schemas"]["Name"];
            /** @description The registration token of Firebase, or Apple's device token in hexadecimal. */
            token: components["schemas"]["PhoneToken"];
            /** @description The token of Apple's PushKit, to which notifications of incoming calls are sent. */
            voip_token?: components["schemas"]["PhoneToken"];
        };
        /**
         * @description The token by which Firebase or Apple knows an app on a phone.
         * @example 3f2a9c0b
         */
        PhoneToken: string;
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
            /** @description The pinned messages, oldest message first. */
            pins: components["schemas"]["Pin"][];
        };
        /** @enum {string} */
        PingType: "ping";
        /** @description What users and guests may do. These rights do not limit admins and services. */
        Policy: {
            /**
             * @description Whether an admin who signs in with only a password has just a user's rights, until the admin uses or adds a
             *     second factor in that session.
             */
            admin_second_factor: boolean;
            /** @description Whether users must enter their password again before they change it or add another way to sign in. */
            confirm_password: boolean;
            /** @description The issuers whose new users become guests. */
            guest_issuers: components["schemas"]["Issuer"][];
            guests: components["schemas"]["Rights"];
            /**
             * @description Whether a user who signs in through an issuer (another sign-in system) may add a first password, a second factor
             *     or an API key. A guest who signs in only through an issuer may not, even if this is true.
             */
            issuer_passwords: boolean;
            /**
             * Format: int64
             * @description For how many seconds a sign-in through an issuer shows that the person still belongs there. After that, e-mails
             *     have no texts, and under `strict_grants` the person's hooks, links, keys and scheduled messages rest. If it is
             *     absent, only the texts of e-mails end, after 7 days.
             */
            login_vouches_s?: number;
            /**
             * Format: int64
             * @description The minimum length of a new password, in characters.
             */
            password_chars_min: number;
            /**
             * @description The preset that matches this policy in `users`, `guests`, `password_chars_min`, `confirm_password` and
             *     `issuer_passwords`. Absent if no preset matches.
             */
            preset?: components["schemas"]["Preset"];
            /** @description Whether an encrypted room refuses every message that is not encrypted, also from bots, hooks and Matrix clients. */
            refuse_clear_text?: boolean;
            /** @description Whether a node that has had no leader for 8 s refuses the reads of users, and ends its streams. */
            require_leader?: boolean;
            /** @description The revision of the policy, or 0 if no policy was ever set. */
            rev: components["schemas"]["Rev"];
            /** @description Whether users may erase their own accounts. Absent if they may not. */
            self_erasure?: components["schemas"]["SelfErasure"];
            /**
             * @description Whether less is kept of deleted data. For example, a redacted message loses a custom `kind`, and its `client_id`
             *     becomes a hash. See docs/api/policy.md.
             */
            strict_deletion?: boolean;
            /**
             * @description Whether stricter rules for ending access apply. For example, when an admin is demoted or deleted, the passwords,
             *     identities and roles that this admin set for others are removed. See docs/api/policy.md.
             */
            strict_grants?: boolean;
            users: components["schemas"]["Rights"];
        };
        /** @description The fields in which the policy is laxer than the values for a company. */
        PolicyAdvice: {
            /** @description Fields that need a higher cluster version are left out. */
            advice: components["schemas"]["Advice"][];
            /** @description The body for `PATCH /v1/policy` that follows all advice that is not dismissed. It is empty if there is none. */
            patch: {
                [key: string]: unknown;
            };
            /** @description The revision of the policy, or 0 if no policy was ever set. */
            rev: components["schemas"]["Rev"];
        };
        /** @description A merge patch (RFC 7396) for the policy. Omitted fields are unchanged. */
        PolicyPatch: {
            admin_second_factor?: boolean;
            confirm_password?: boolean;
            guest_issuers?: components["schemas"]["Issuer"][];
            /** @description Changes to the rights of guests. `rooms_per_day` can only be 0, because guests own no rooms. */
            guests?: components["schemas"]["RightsPatch"];
            issuer_passwords?: boolean;
            /**
             * Format: int32
             * @description Null removes the limit.
             */
            login_vouches_s?: number | null;
            /** Format: int32 */
            password_chars_min?: number;
            /**
             * @description Resets the rights of users and guests, and the rules for passwords, to the values of this preset. The other
             *     fields of the patch are applied afterwards.
             */
            preset?: components["schemas"]["Preset"];
            refuse_clear_text?: boolean;
            require_leader?: boolean;
            self_erasure?: components["schemas"]["SelfErasure"];
            strict_deletion?: boolean;
            strict_grants?: boolean;
            users?: components["schemas"]["RightsPatch"];
        };
        /**
         * Format: int32
         * @description Milliseconds to wait if no change is available yet.
         * @default 0
         * @example 0
         */
        PollWait: number;
        /**
         * Format: quorate-position
         * @description An opaque marker for a point in the store's history of changes. A client passes it back to resume a stream or feed from that point.
         * @example 1.1.907
         */
        Position: string;
        /** @enum {string} */
        PostType: "send";
        /** @enum {string} */
        PostsType: "send_batch";
        /** @description The nodes that should lead. */
        PreferredLeaders: {
            /** @description The ids of at most 16 voters. If the list is empty, any node may lead. */
            nodes: components["schemas"]["NodeId"][];
        };
        Presence: {
            state: components["schemas"]["PresenceState"];
            status?: components["schemas"]["DisplayName"];
            user: components["schemas"]["Name"];
        };
        PresenceList: {
            presence: components["schemas"]["Presence"][];
        };
        /**
         * @description `online`: The user has a feed of events open, or had one open within the last minute. `away`: The user has set their state to away, or their Matrix clients are idle.
         * @enum {string}
         */
        PresenceState: "offline" | "online" | "away";
        /**
         * @description A ready-made policy: `team` for people who trust each other, `community` for strangers.
         * @enum {string}
         */
        Preset: "team" | "community";
        /** @description A user has pressed a button of a message. Only the message's author, admins and services get this event. */
        Press: {
            button: components["schemas"]["ButtonId"];
            /** @description The message's `rev` at the time of the press. An edit with this `If-Match` answers only the first press. */
            message_rev: components["schemas"]["Rev"];
            /** @description The chosen option, if the button is a list. */
            option?: components["schemas"]["ButtonId"];
            pressed_at: components["schemas"]["Time"];
            /** @description Identifies the press. It is the same in each delivery. */
            rev: components["schemas"]["Rev"];
            room: components["schemas"]["Name"];
            seq: components["schemas"]["MessageSeq"];
            /** @description The present name of the user who pressed. */
            user: components["schemas"]["Name"];
            /** Format: int64 */
            user_id: number;
        };
        PreviewSettings: {
            /** @description Whether the links of new messages get previews. */
            enabled: boolean;
        };
        /** @description The body of an error response (RFC 9457). */
        Problem: {
            /**
             * @description Tells apart errors with the same `code`. `quota`: a quota is used up. `slow_mode`: the room's slow mode forbids
             *     the send. `suspended`: the user is suspended. `read_only`: the room is archived, or read-only for the caller.
             *     `check`: an external check refused the message or could not be reached. `second_factor`: a second factor is
             *     needed besides the password. `confirmation`: prove your identity with `POST /v1/me/confirmation` first.
             *     `guesses`: too many wrong codes were tried. `call_ended`: the call is over. `call_full`: the call has no place
             *     for another participant. `not_in_call`: this `peer` is not in the call.
             *     `encrypted`: the room is end-to-end encrypted, and the text would not be.
             */
            cause?: string;
            /** @enum {string} */
            code: "already_exists" | "bad_request" | "banned" | "commit_unknown" | "conflict" | "disk_full" | "forbidden" | "idempotency_mismatch" | "internal" | "invalid" | "lock_held" | "lock_lost" | "method_not_allowed" | "no_leader" | "not_a_member" | "not_found" | "not_ready" | "overloaded" | "position_expired" | "precondition_failed" | "range_not_satisfiable" | "rate_limited" | "shutting_down" | "too_large" | "unauthenticated" | "unsupported_media_type";
            detail: string;
            holders?: components["schemas"]["LockHolder"][];
            oldest?: string;
            /** @description Whether the request took effect: `not_applied` or `unknown`. */
            outcome: string;
            queue?: components["schemas"]["LockWaiter"][];
            request_id: string;
            retryable: boolean;
            search?: components["schemas"]["SearchProblem"];
            /** Format: int32 */
            status: number;
            title: string;
            type: string;
        };
        /** @description A request to make a read replica a voter. */
        Promotion: {
            /** @description The voter whose place the replica takes. If absent, the cluster gets one more voter. */
            replaces?: components["schemas"]["NodeId"];
        };
        /** @description The push settings of a mobile app, without its private key. */
        PushApp: {
            /** @description The service account for Firebase, or the team ID for Apple. */
            account: string;
            app: components["schemas"]["Name"];
            hide_text: boolean;
            key_id: string;
            /** @description `firebase` or `apple`. */
            service: string;
            /** @description The project for Firebase, or the app's bundle ID for Apple. */
            topic: string;
            url: string;
        };
        PushAppList: {
            apps: components["schemas"]["PushApp"][];
        };
        PushDevice: {
            /** @description Whether the device also gets notifications without a message. */
            all_events?: boolean;
            /** @description Whether a notification is sent again if it may not have arrived. */
            at_least_once?: boolean;
            created_at: components["schemas"]["Time"];
            device: components["schemas"]["Name"];
            /** @description Whether this web hook is paused when another user registers its URL. */
            exclusive?: boolean;
            kind: components["schemas"]["DeviceKind"];
            /**
             * @description Whether another user has since registered the same URL or phone. If so, this device is not notified until it is
             *     registered again.
             */
            paused?: boolean;
            /** @description Set if the device is a phone. Its `kind` is then `web_hook`, and its `url` is `phone:APP:TOKEN`. */
            phone?: components["schemas"]["Phone"];
            rev: components["schemas"]["Rev"];
            /** @description The device is removed when this session ends. */
            session?: components["schemas"]["Rev"];
            /** @description Whether the requests to this web hook are signed. */
            signed?: boolean;
            /** @description The URL of the web hook, or the endpoint of the Web Push subscription. */
            url: string;
        };
        PushKey: {
            /** @description The key in base64url, to use as `applicationServerKey` in a browser's subscription. */
            public_key: string;
        };
        /** @description The destination of a device's notifications. Set one of `url`, `web_push` and `phone`. */
        PushTarget: {
            /**
             * @description Whether the device also gets notifications without a message: of an invitation, and of a scheduled message that
             *     failed.
             */
            all_events?: boolean;
            /**
             * @description Whether a notification is sent again if it may not have arrived. A repetition has the same `id`. By default, a
             *     notification is never sent twice, but can be lost.
             */
            at_least_once?: boolean;
            /**
             * @description Whether this device is paused when another user registers the same `url`. The policy's `strict_grants` turns
             *     this on for every device. Devices with `web_push` or `phone` are always exclusive.
             */
            exclusive?: boolean;
            phone?: components["schemas"]["Phone"];
            /**
             * Format: quorate-push-secret
             * @description The secret that signs the requests to `url`, in the same way as for hooks: `whsec_` and 24 to 64 random bytes in
             *     base64. It requires `url`.
             */
            secret?: string;
            /** @description The URL of a web hook, to which each notification is posted as JSON. */
            url?: components["schemas"]["PushUrl"];
            web_push?: components["schemas"]["WebPush"];
        };
        PushTest: {
            /** @description The token of the phone that gets the test notification. */
            token: components["schemas"]["PhoneToken"];
        };
        PushTestResult: {
            /** @description Whether the service has accepted the notification. */
            accepted: boolean;
            /** @description Why the notification was not accepted, and what to check. */
            reason?: string;
        };
        /**
         * Format: quorate-push-url
         * @description An HTTP or HTTPS URL of up to 2048 bytes, without white space, a user or a password. Its host must be public, or allowed by the nodes' settings.
         * @example https://example.org/push
         */
        PushUrl: string;
        PutCandidate: {
            /** @description Data for others to read, such as the candidate's address. */
            data?: components["schemas"]["LockData"];
            ttl_ms: components["schemas"]["HeartbeatTtl"];
        };
        /** @description The settings of a consumer group. They replace all earlier settings. */
        PutGroup: {
            attempts_max?: components["schemas"]["AttemptsMax"];
            /** @description If set, only these events are delivered. */
            events?: components["schemas"]["ChangeEvents"];
            /**
             * @description The position in the change feed to move the group to, which discards the group's pending changes. If absent, a
             *     new group starts at the current position and an existing group keeps its position.
             */
            position?: components["schemas"]["StartPosition"];
            /** @description If set, only changes in this room are delivered. */
            room?: components["schemas"]["Name"];
            visibility_ms?: components["schemas"]["Visibility"];
        };
        PutHook: {
            /** @description If set, only these events are sent. */
            events?: components["schemas"]["ChangeEvents"];
            /**
             * @description If set, only changes in this room are sent. Required if the caller is only a room owner, not an admin or
             *     service.
             */
            room?: components["schemas"]["Name"];
            url: components["schemas"]["HookUrl"];
        };
        PutInstance: {
            address: components["schemas"]["InstanceAddress"];
            attributes?: components["schemas"]["Attributes"];
            /** @description The instance's health. Defaults to `passing`. */
            health?: components["schemas"]["InstanceHealth"];
            ttl_ms: components["schemas"]["HeartbeatTtl"];
        };
        PutMember: {
            role?: components["schemas"]["Role"];
        };
        PutRecord: {
            /** @description The time after which the record is deleted. If absent, it never expires. */
            ttl_ms?: components["schemas"]["RecordTtl"];
            /** @description Any JSON value of up to 64 KiB. */
            value: components["schemas"]["AnyValue"];
        };
        /** @description A daily period without notifications. It may span midnight. */
        QuietHours: {
            /** @description The start time, such as `22:00`. */
            from: components["schemas"]["TimeOfDay"];
            /**
             * Format: quorate-time-zone
             * @description The time zone, such as `Europe/Berlin`.
             * @example Europe/Berlin
             */
            time_zone: string;
            /** @description The end time, such as `07:00`. It must differ from `from`. */
            to: components["schemas"]["TimeOfDay"];
        };
        /** @description A reaction to a message, and the number of users who reacted with it. */
        Reaction: {
            /** Format: int64 */
            count: number;
            key: components["schemas"]["ReactionKey"];
            /** @description Whether the caller is one of those users. */
            mine: boolean;
        };
        ReactionEvent: {
            /**
             * Format: int64
             * @description The number of users who currently have this reaction.
             */
            count: number;
            key: string;
            /** @description `true` if the user removed the reaction. */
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
            /** @description All reactions to the message. */
            reactions: components["schemas"]["Reaction"][];
            /** @description One page of the users who reacted. */
            users: components["schemas"]["Reactor"][];
        };
        /** @description A user and their reactions to a message. */
        Reactor: {
            keys: string[];
            user: components["schemas"]["Name"];
            /**
             * Format: int64
             * @description The user's id. Absent in the responses of older nodes.
             */
            user_id?: number;
        };
        /** @description The caller's unread counts have changed, for example after reading on another device. */
        ReadEvent: {
            /**
             * Format: int64
             * @description The number of messages that were edited to mention the caller after the caller had read them. The caller's next
             *     read receipt resets this count.
             */
            edit_mentions?: number;
            /** @description The seq of the first message that counts in `unread`. Absent if there is none. Open the room there. */
            first_unread?: components["schemas"]["MessageSeq"];
            /** @description The seq up to which `unread` and `mentions` are counted. */
            last_seq: components["schemas"]["Seq"];
            /** @description The caller's notification level for this room, if one is set. `muted` overrides it. */
            level?: components["schemas"]["NotificationLevel"];
            /** @description If the caller has marked the room as unread, the seq of the first message to read again. */
            marked_unread?: components["schemas"]["MessageSeq"];
            /** Format: int64 */
            mentions: number;
            /** @description Whether the caller has turned off notifications for this room. */
            muted: boolean;
            read: components["schemas"]["Seq"];
            rev: components["schemas"]["Rev"];
            room: components["schemas"]["Name"];
            /** Format: int64 */
            thread_mentions: number;
            /** Format: int64 */
            thread_unread: number;
            /** Format: int64 */
            unread: number;
        };
        /** @description The message numbers up to which the caller has received and read a room's messages. */
        Receipt: {
            delivered?: components["schemas"]["Seq"];
            read?: components["schemas"]["Seq"];
        };
        /** @description The message numbers up to which a member has received and read the room's messages. */
        ReceiptChange: {
            delivered: components["schemas"]["Seq"];
            read: components["schemas"]["Seq"];
            room: components["schemas"]["Name"];
            user: components["schemas"]["Name"];
        };
        /** @description The message numbers up to which a member has received and read the room's messages. */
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
        /** @description Receipts for several rooms, by room name. */
        Receipts: {
            rooms: {
                [key: string]: components["schemas"]["Receipt"];
            };
        };
        RecentMail: {
            /** @description The recipient. It is known until the mail's link or invitation ends. */
            email?: string;
            /** Format: int64 */
            id: number;
            outcome: components["schemas"]["MailOutcome"];
            /** @description `invitation`, `reset`, `confirmation`, `address_changed` or `digest`. */
            purpose: string;
            queued_at: components["schemas"]["Time"];
            /** @description The user whom the mail is about, or who invites. */
            user: string;
        };
        RecentMailList: {
            mails: components["schemas"]["RecentMail"][];
            next_cursor?: string;
        };
        RecipientEntry: {
            /** @description The address to invite. */
            email?: string;
            /**
             * Format: int64
             * @description Counted from 1.
             */
            line: number;
            /** @description What stands beside the address. It may be empty. */
            name: string;
            /** @description Why there is no address, in English. */
            problem?: string;
            /** @description The address as it is written, or the text that stands in its place. */
            text: string;
        };
        RecipientList: {
            /** @description The headings of a table's columns, if several have different addresses. Only the first of them was read. */
            columns: string[];
            /** @description Each address appears once. */
            entries: components["schemas"]["RecipientEntry"][];
        };
        /** @description A list of people as it was typed, pasted, or saved by a spreadsheet or a mail program. */
        RecipientText: {
            /** @description The heading of the column to read, if the text is a table. By default it is the likeliest one. */
            column?: string;
            /** @description Up to 2 MiB, with up to 5000 entries. */
            text: string;
        };
        Record: {
            collection: components["schemas"]["Name"];
            /**
             * Format: int64
             * @description The time until the record expires. Absent if it has no ttl, and in the change feed.
             */
            expires_in_ms?: number;
            key: components["schemas"]["RecordKey"];
            rev: components["schemas"]["Rev"];
            value: components["schemas"]["AnyValue"];
        };
        /** @description The record's current value, or a notice that it was deleted. */
        RecordChange: components["schemas"]["Record"] | components["schemas"]["RecordDeletion"];
        RecordDeletion: {
            collection: components["schemas"]["Name"];
            /** @description Always `true`. */
            deleted: boolean;
            key: components["schemas"]["RecordKey"];
        };
        /**
         * Format: quorate-record-key
         * @description The key of a record: any text of 1 to 256 bytes.
         * @example longjing
         */
        RecordKey: string;
        RecordList: {
            next_cursor?: string;
            records: components["schemas"]["Record"][];
        };
        /**
         * Format: int64
         * @description Milliseconds after which a record is deleted: up to a year.
         * @example 60000
         */
        RecordTtl: number;
        /** @description New recovery codes, which are not shown again. The list is empty if the user's present codes stay valid. */
        RecoveryCodes: {
            recovery_codes: string[];
        };
        /** @description The `redact` event of a stream. */
        Redacted: {
            redacted_at?: string;
            /** Format: int64 */
            rev: number;
            room: string;
            /** @description The name that replaces the sender's, if the sender was erased. */
            sender?: string;
            /** Format: int64 */
            seq: number;
        };
        /** @description The progress of redacting one user's messages in a room. */
        Redactions: {
            at: components["schemas"]["Time"];
            by: string;
            done: boolean;
            /**
             * Format: int64
             * @description The number of messages redacted so far.
             */
            redacted: number;
            /** @description The sender's name. Absent for root, a deleted user, or one whom the policy hides from the caller. */
            sender?: components["schemas"]["Name"];
            /** Format: int64 */
            sender_id: number;
        };
        RedactionsList: {
            redactions: components["schemas"]["Redactions"][];
        };
        /** @description A request to replace a node's state with that of another node. */
        Refill: {
            /** @description The id of the voter whose state is correct. Needed only if the nodes differ and no majority agrees. */
            from?: components["schemas"]["NodeId"];
        };
        /** @description A reminder that has not arrived. */
        Reminder: {
            /** @description It is absent also if the message's room was deleted. */
            about?: components["schemas"]["MessagePlace"];
            /** @description Why it will not arrive, as for a scheduled message. */
            failure?: string;
            name: components["schemas"]["Name"];
            remind_at: components["schemas"]["Time"];
            rev: components["schemas"]["Rev"];
            text: string;
        };
        ReminderList: {
            /** @description The earliest first. */
            reminders: components["schemas"]["Reminder"][];
        };
        /** @description What is left of a user. */
        Removal: {
            /** @description Whether the account is gone. */
            deleted: boolean;
            /** @description The first 100 entries that are still stored in the user's name. Checks and bridges among them go on working. */
            left: components["schemas"]["Access"][];
            /** @description Whether the removal has stopped before the end, to answer in time. Then repeat it, with `user_id`. */
            more?: boolean;
            /** Format: int64 */
            user_id: number;
        };
        RenewLock: {
            token: components["schemas"]["Token"];
            /** @description The new ttl. If absent, the ttl with which the lock was acquired. */
            ttl_ms?: components["schemas"]["LockTtl"];
        };
        /** @description A user's report about a message. */
        Report: {
            at: components["schemas"]["Time"];
            by: string;
            /**
             * @description The message as it was when it was reported. If the policy has `strict_deletion`, this copy is redacted once the
             *     message is redacted or gone. Absent for reports from before cluster version 5.
             */
            copy?: components["schemas"]["Message"];
            /** @description True if a moderator has taken the report off the room's list. */
            dismissed?: boolean;
            /** @description What readers saw beside the text of `copy`, such as the preview of a link or the answers of a poll. */
            further_texts?: string[];
            /** @description The message in its current state. Absent if it no longer exists. */
            message?: components["schemas"]["Message"];
            reason: string;
            /**
             * Format: int64
             * @description The report's id.
             */
            report: number;
            room: components["schemas"]["Name"];
            seq: components["schemas"]["MessageSeq"];
        };
        ReportList: {
            next_cursor?: string;
            /** @description The open reports about messages, oldest first. */
            reports: components["schemas"]["Report"][];
            /** @description The open reports about rooms and users, oldest first. Only a request with `all=true` gets them. */
            subject_reports?: components["schemas"]["SubjectReport"][];
        };
        Requeue: {
            /** @description The positions of the dead letters to deliver again. If absent, the oldest are chosen. */
            positions?: components["schemas"]["Position"][];
        };
        Requeued: {
            /**
             * Format: int64
             * @description The number of dead letters that remain.
             */
            left: number;
            /** Format: int64 */
            requeued: number;
        };
        ResetRecipient: {
            /**
             * Format: quorate-email
             * @description The user's email address. White space around it is ignored.
             * @example alice@example.org
             */
            email: string;
        };
        /** @description What a forward showed in a backup. */
        RestoredForward: {
            /** @description The fingerprints of the comment, and of each text and file that the forward may show. They come from the backup. */
            known: string[];
            /** @description Without it, the forward says that its original is gone. */
            original?: components["schemas"]["MessagePlace"];
            /**
             * Format: int64
             * @description If the original was edited after the forward, it shows its first earlier text from this revision on.
             * @default 0
             */
            text_rev: number;
        };
        /** @description The limits on a room's history. Messages beyond either limit are deleted after a delay. */
        Retention: {
            /**
             * Format: int64
             * @description The maximum age of messages, at least an hour.
             */
            age_ms?: number;
            /**
             * Format: int64
             * @description The number of newest messages to keep.
             */
            messages?: number;
        };
        /** @description A change to a room's retention. Omitted fields are unchanged. */
        RetentionPatch: {
            /**
             * Format: int64
             * @description The age after which messages are deleted. At least one hour.
             */
            age_ms?: number | null;
            /**
             * Format: int64
             * @description The number of newest messages to keep.
             */
            messages?: number | null;
        };
        /**
         * Format: int64
         * @description A revision: the number of a change, counted over the whole store.
         * @example 42
         */
        Rev: number;
        RevisionList: {
            next_cursor?: string;
            /** @description The earlier texts, oldest first. */
            revisions: components["schemas"]["MessageRevision"][];
        };
        /** @description The rights of users or of guests. An absent limit means no limit, and 0 forbids the action. */
        Rights: {
            /** @description Whether they may add other users to a room directly. If not, those users get an invitation instead. */
            add_members: boolean;
            /**
             * Format: int64
             * @description The limit on the bytes of messages, edits, reactions, reports and uploaded files.
             */
            bytes_per_day?: number;
            /** @description Whether they may delete a direct room, or limit its retention, for both members. */
            delete_direct_rooms: boolean;
            /** Format: int64 */
            direct_rooms_per_day?: number;
            find_users: components["schemas"]["UserSearch"];
            /** Format: int64 */
            invitations_per_day?: number;
            /** @description Whether they may use locks and elections. */
            locks: boolean;
            /** @description Whether they may choose a reserved name, or one that looks like another user's. */
            look_alike_names: boolean;
            /**
             * Format: int64
             * @description The limit on messages, edits, reactions, reports, pins, and changes of rooms and profiles.
             */
            messages_per_minute?: number;
            /** @description Whether their accounts may get a new password, second factor or key. */
            passwords: boolean;
            /** @description Whether the photos that they upload keep their GPS coordinates. */
            photo_locations: boolean;
            /** @description Whether they may change their own name and profile. */
            profile: boolean;
            /** @description Whether they may read and join public and open rooms without being added or invited. */
            public_rooms: boolean;
            /** Format: int64 */
            rooms_per_day?: number;
            /** @description Whether they may send messages of the kind `system`. */
            system_messages: boolean;
        };
        /** @description A change of rights. Omitted fields are unchanged, and null removes a limit. */
        RightsPatch: {
            add_members?: boolean;
            /** Format: int64 */
            bytes_per_day?: number | null;
            delete_direct_rooms?: boolean;
            /** Format: int64 */
            direct_rooms_per_day?: number | null;
            find_users?: components["schemas"]["UserSearch"];
            /** Format: int64 */
            invitations_per_day?: number | null;
            locks?: boolean;
            look_alike_names?: boolean;
            /** Format: int64 */
            messages_per_minute?: number | null;
            passwords?: boolean;
            photo_locations?: boolean;
            profile?: boolean;
            public_rooms?: boolean;
            /** Format: int64 */
            rooms_per_day?: number | null;
            system_messages?: boolean;
        };
        /** @enum {string} */
        Role: "owner" | "moderator" | "member";
        Room: {
            /** @description Whether the room is archived, so that nobody can send, edit, react or pin in it. */
            archived?: boolean;
            attributes?: components["schemas"]["Attributes"];
            created_at: components["schemas"]["Time"];
            created_by: components["schemas"]["Name"];
            /** @description Whether Matrix clients have turned on end-to-end encryption. This API can neither read nor write encrypted texts. */
            encrypted?: boolean;
            first_seq: components["schemas"]["Seq"];
            /**
             * @description Whether the room is a direct chat of several people. Its `kind` is `group`, but its members are fixed, and the
             *     rules of direct rooms hold. Name it after its other members, unless it has a title.
             */
            group_chat?: boolean;
            /**
             * @description True if the room is a group that hides earlier messages from new members. Absent otherwise. A room that a Matrix
             *     client created uses Matrix's history visibility instead.
             */
            hide_history?: boolean;
            /** Format: int64 */
            id: number;
            /** @description The rule for joining the room. If absent, a public room is `open` and others are `invite`. */
            join?: components["schemas"]["Join"];
            kind: components["schemas"]["RoomKind"];
            last_seq: components["schemas"]["Seq"];
            /**
             * @description Whether the room is in the directory. If absent, it is there while anybody may join it. Non-members find an
             *     unlisted room in no list or search, and need its name.
             */
            listed?: boolean;
            /** @description Whether Matrix clients are in a call in the room. Only a Matrix client, such as Element, can join it. */
            matrix_call?: boolean;
            /** Format: int64 */
            member_count: number;
            /** @description What plain members may do besides writing. Absent if they may do none of it. */
            members_may?: components["schemas"]["MembersMay"];
            /** @description The limits on the room's history. If absent, all messages are kept. */
            retention?: components["schemas"]["Retention"];
            rev: components["schemas"]["Rev"];
            room: components["schemas"]["Name"];
            /**
             * @description Who may send and edit messages. If absent, all who may read the room. Matrix's power levels can restrict it
             *     further.
             */
            send?: components["schemas"]["Senders"];
            /**
             * Format: int64
             * @description The time that a user must wait between two messages. Owners, moderators, admins and services are exempt. Absent
             *     unless the room is in slow mode.
             */
            slow_ms?: number;
            title?: components["schemas"]["Title"];
        };
        RoomAccessList: {
            access: components["schemas"]["Access"][];
            /** @description Absent on the last page. */
            next_cursor?: string;
            /**
             * Format: int64
             * @description The number of hooks, consumer groups and checks that admins and services have made for all rooms.
             */
            readers_of_all_rooms: number;
        };
        RoomDeleted: {
            /** @description Always `true`. */
            deleted: boolean;
            rev: components["schemas"]["Rev"];
            room: components["schemas"]["Name"];
        };
        RoomDeletion: {
            room: components["schemas"]["Name"];
            /** Format: int64 */
            room_id: number;
        };
        /** @description The room's current state, or a notice that it was deleted. */
        RoomEvent: components["schemas"]["Room"] | components["schemas"]["RoomDeleted"];
        /** @description The events of `GET /v1/rooms/{room}/stream`. Each property is named after an event and describes its `data`. */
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
        /** @description The stream's position has expired, so the events after it cannot be delivered. */
        RoomExpired: {
            /** @description The node's current position. Read the room's history, then resume from this position. */
            oldest: string;
            rev: components["schemas"]["Rev"];
            room: components["schemas"]["Name"];
        };
        /** @enum {string} */
        RoomKind: "public" | "group" | "direct";
        RoomLevel: {
            /** @description The notification level for this room. If absent, the level in the caller's notification settings applies. */
            level?: components["schemas"]["NotificationLevel"];
        };
        RoomList: {
            next_cursor?: string;
            rooms: components["schemas"]["Room"][];
        };
        /** @description A merge patch (RFC 7396) for a room. */
        RoomPatch: {
            attributes?: components["schemas"]["Attributes"] | null;
            /**
             * @description If `true`, people who join the group from now on can read only the messages sent while they are members.
             *     `false` or null shows the whole history to all members again. For the room's owners.
             */
            hide_history?: boolean | null;
            join?: components["schemas"]["Join"] | null;
            /**
             * @description `false` takes the room out of all lists and searches of non-members. `true` or null puts it back. For the owners
             *     of a native room, and for those who may set the canonical alias of a Matrix room.
             */
            listed?: boolean | null;
            /**
             * @description Changes what plain members may do. Null takes all of it away. For the owners of a native room, and for those who
             *     may change these power levels of a Matrix room.
             */
            members_may?: components["schemas"]["MembersMayPatch"] | null;
            retention?: components["schemas"]["RetentionPatch"] | null;
            send?: components["schemas"]["Senders"] | null;
            /**
             * Format: int32
             * @description The time that a user must wait between two messages, at most a day. Owners, moderators, admins and services are
             *     exempt. 0 or null turns slow mode off.
             */
            slow_ms?: number | null;
            title?: components["schemas"]["Title"] | null;
        };
        /** @description The room and the revision up to which its events have been delivered. */
        RoomPlace: {
            rev: components["schemas"]["Rev"];
            room: components["schemas"]["Name"];
        };
        /** @description A report as a room's moderators see it. It does not name the reporter. */
        RoomReport: {
            at: components["schemas"]["Time"];
            /**
             * @description The message as it was when it was reported. If the policy has `strict_deletion`, this copy is redacted once the
             *     message is redacted or gone.
             */
            copy: components["schemas"]["Message"];
            /** @description What readers saw beside the text of `copy`, such as the preview of a link or the answers of a poll. */
            further_texts?: string[];
            /** @description The message in its current state. Absent if it no longer exists. */
            message?: components["schemas"]["Message"];
            reason: string;
            /**
             * Format: int64
             * @description The report's id.
             */
            report: number;
            room: components["schemas"]["Name"];
            seq: components["schemas"]["MessageSeq"];
        };
        RoomReportList: {
            next_cursor?: string;
            /** @description Oldest first. */
            reports: components["schemas"]["RoomReport"][];
        };
        /** @description The caller's personal settings for a room. */
        RoomSettings: {
            /** @description Whether notifications from the room are turned off. */
            muted: boolean;
        };
        /** @description A scheduled message that is not due yet, or that could not be sent. */
        Scheduled: {
            /**
             * @description Why the message will not be sent. Absent while the message is waiting. `no_access`: the sender can no longer
             *     access the room, or something that the message refers to is gone. `read_only`: the room is archived, or
             *     read-only for the sender. `limit`: a quota or slow mode prevented the send. `check`: an external check refused
             *     the message or could not be reached. `late`: the message could not be sent within an hour of `send_at`.
             *     `restored`: the cluster was restored or recovered, so the message may have been sent already. `encrypted`:
             *     the room became encrypted after the message was written. `refused`: any other reason.
             */
            failure?: string;
            message: components["schemas"]["NewMessage"];
            name: components["schemas"]["Name"];
            rev: components["schemas"]["Rev"];
            /** @description It is absent if the room was deleted. */
            room?: string;
            send_at: components["schemas"]["Time"];
        };
        ScheduledList: {
            /** @description The earliest first. */
            scheduled: components["schemas"]["Scheduled"][];
        };
        SearchPage: {
            /** @description `false` if results may be missing, for example while the node is building its index. */
            complete: boolean;
            next_cursor?: string;
            results: components["schemas"]["SearchResult"][];
        };
        /** @description What is wrong with an operator of a search, so that a client can say it in its own language. */
        SearchProblem: {
            /** @description For `ambiguous`, some operators that the user may have meant. A shown name may follow in brackets. */
            choices?: string[];
            /** @description The operator without its colon, such as `from`. It is `-` for a negation. */
            operator: string;
            /**
             * @description `unknown_person`, `unknown_room`, `no_direct_chat`, `ambiguous`, `bad_value`, `repeated`, `unsupported` or
             *     `negation`. For any other value, show the error's `detail`.
             */
            reason: string;
            /** @description What follows the operator, without quotes and without a leading `@` or `#`. It may be empty. */
            value: string;
        };
        SearchResult: {
            /**
             * @description Up to 200 characters around the first match, with `…` where the text was cut. A search without words gives the
             *     beginning of the text, which may be empty.
             */
            excerpt: components["schemas"]["ExcerptPart"][];
            message: components["schemas"]["Message"];
            room: string;
        };
        /**
         * @description Whether users may erase their own accounts: not at all, once an admin has agreed, or by themselves.
         * @enum {string}
         */
        SelfErasure: "off" | "ask_admin" | "allowed";
        /**
         * @description Who may write in a room: all who may read it, its members, or only its owners and moderators.
         * @enum {string}
         */
        Senders: "all" | "members" | "moderators";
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
         * Format: int64
         * @description A message's sequence number in its room: 1, 2, 3 … without gaps. 0 means no message.
         * @example 17
         */
        Seq: number;
        Service: {
            instances: components["schemas"]["Instance"][];
            /** @description The position to pass to a later request to wait for the next change to the service. */
            position: components["schemas"]["Position"];
            service: components["schemas"]["Name"];
        };
        ServiceChange: {
            instance: components["schemas"]["Name"];
            service: components["schemas"]["Name"];
        };
        ServiceList: {
            next_cursor?: string;
            services: components["schemas"]["ServiceSummary"][];
        };
        ServiceSummary: {
            /** Format: int64 */
            healthy: number;
            /** Format: int64 */
            instances: number;
            service: components["schemas"]["Name"];
        };
        /** @description A new session. Its token is not shown again. */
        Session: {
            expires_at: string;
            /**
             * Format: int64
             * @description The session's id. Use it to end this session from another one. Absent in the response to extending a session,
             *     and in the responses of older nodes.
             */
            session?: number;
            token: string;
            user: string;
        };
        /** @description One of the caller's sessions has ended. */
        SessionEvent: {
            /** @description Always `true`. */
            ended: boolean;
            rev: components["schemas"]["Rev"];
            session: components["schemas"]["Rev"];
        };
        /** @description The details of a session, without its secret token. */
        SessionInfo: {
            created_at: components["schemas"]["Time"];
            /** @description Whether this is the session that made the request. */
            current: boolean;
            device?: components["schemas"]["Device"];
            /** Format: int64 */
            expires_in_ms: number;
            /** Format: int64 */
            session: number;
        };
        SessionList: {
            sessions: components["schemas"]["SessionInfo"][];
        };
        /**
         * Format: int64
         * @description The lifetime of a session in milliseconds, from one second to 366 days.
         * @example 3600000
         */
        SessionTtl: number;
        /** @description All changes are made, or none. */
        SettingChanges: {
            /**
             * @description New values by name, each in the form that its flag takes. `issuer.NAME` takes the keys of an `[[issuer]]` table
             *     as JSON or TOML, and `issuer.NAME.KEY` takes one of them.
             * @example {
             *       "session-ttl": "12h"
             *     }
             */
            set?: {
                [key: string]: string;
            };
            /** @description The names of the settings to remove. */
            unset?: string[];
        };
        SettingOverride: {
            /** Format: int64 */
            node: number;
            /** @description Why the node does not use the stored value, if it has no value of its own. */
            reason?: string;
            /** @description The value in the node's own flag, variable or file. */
            value?: string;
        };
        /** @description A request to sign in: with a password, with a password and a code, with a JSON Web Token, or with a ticket. */
        SignIn: components["schemas"]["NewSession"] | components["schemas"]["JwtSession"] | components["schemas"]["CodeSession"] | components["schemas"]["TicketSession"];
        /** @description An OpenID Connect provider. */
        SignInIssuer: {
            /** @description The text for a button. */
            label: string;
            name: string;
            /** @description The URL at which a browser begins the sign-in. */
            url: string;
        };
        /** @description The ways to sign in that a cluster offers besides passwords and tokens. */
        SignInMethods: {
            issuers: components["schemas"]["SignInIssuer"][];
            /** @description Pages on this domain and its subdomains can use passkeys. It is absent if the cluster has no passkeys. */
            passkey_domain?: string;
            /** @description The origin at which people reach the cluster. */
            public_url?: string;
            /** @description Whether anybody may create an account. */
            sign_up: boolean;
        };
        /**
         * Format: quorate-name
         * @description A user's name or email address. White space around it is ignored.
         * @example alice
         */
        SignInName: string;
        SignInTest: {
            /** @description The ticket with which the browser came back from `GET /v1/sign-in/{issuer}`. */
            ticket: string;
            /** @description The text whose hash was that request's `challenge`, if it had one. */
            verifier?: string;
        };
        /** @description The `signal` event of a feed. */
        Signal: {
            data?: unknown;
            room: components["schemas"]["Name"];
            sender: components["schemas"]["Name"];
            to?: components["schemas"]["Name"];
            type: string;
        };
        /** @description A request to skip the failing writes in an entry of the Raft log. */
        Skip: {
            /**
             * Format: int64
             * @description The index of the entry, as the nodes' `problem` names it.
             */
            entry: number;
        };
        /** @description A node's greeting, or its response to a request frame. */
        SocketAnswer: components["schemas"]["Hello"] | {
            id: string;
            /** @description The position of the state that this response reflects. */
            position: string;
            /** @description Whether this is the stored result of an earlier attempt. */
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
            /**
             * @description The position in the store's history at which the request was refused. It is absent if the request was
             *     refused without consulting the stored state.
             */
            position?: string;
            problem: components["schemas"]["SocketProblem"];
            replayed?: boolean;
            /** @constant */
            type: "error";
        };
        /** @description Appends to a streaming message, like `POST /v1/rooms/{room}/messages/{seq}/append`. */
        SocketAppend: {
            id: components["schemas"]["FrameId"];
            /**
             * Format: int32
             * @description The number of UTF-8 bytes of the message before `text`.
             */
            offset: number;
            room: components["schemas"]["Name"];
            seq: components["schemas"]["MessageSeq"];
            text: components["schemas"]["Text"];
            /** @enum {string} */
            type: "append";
        };
        /** @description The response to an `append`. */
        SocketAppended: {
            /**
             * Format: int64
             * @description The number of bytes that are stored on a majority of the nodes.
             */
            committed: number;
            id: string;
            /**
             * Format: int64
             * @description The number of bytes that this node has accepted. It is the `offset` of the next append, and may be less than was
             *     sent.
             */
            received: number;
            /** @description Whether somebody has asked the writer to finish the message. */
            stop: boolean;
            /** @enum {string} */
            type: "appended";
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
        /** @description The frames that a client can send at cluster version 4 and later. */
        SocketFrame: components["schemas"]["SocketPost"] | components["schemas"]["SocketPosts"] | components["schemas"]["Follow"] | components["schemas"]["SocketPing"];
        /** @description The frames that a node can send at cluster version 4 and later. */
        SocketNews: components["schemas"]["SocketAnswer"] | components["schemas"]["SocketFeed"];
        /** @description A ping, for clients that cannot send WebSocket ping frames. */
        SocketPing: {
            id: components["schemas"]["FrameId"];
            type: components["schemas"]["PingType"];
        };
        /** @description Sends a message, like `POST /v1/rooms/{room}/messages`. */
        SocketPost: {
            attributes?: components["schemas"]["Attributes"];
            /**
             * @description Buttons and lists to show below the message. A message cannot have them while it starts streaming, nor in a
             *     forward or a schedule. An edit can add them.
             */
            buttons?: components["schemas"]["Button"][];
            client_id?: components["schemas"]["ClientId"];
            /** @description The ids of the files to attach. The sender must be allowed to read them. */
            files?: components["schemas"]["FileId"][];
            id: components["schemas"]["FrameId"];
            /** @description The equivalent of the `Idempotency-Key` header. */
            idempotency_key?: components["schemas"]["FrameKey"];
            /** @description The equivalent of the `If-Lock` header: `NAME;token=N`. */
            if_lock?: string;
            /** @description The equivalent of the `If-Match` header, with the revision as a plain number. */
            if_match?: components["schemas"]["Rev"];
            /** @description The equivalent of the `If-Unencrypted` header. */
            if_unencrypted?: boolean;
            kind?: components["schemas"]["Kind"];
            mentions?: components["schemas"]["Mentions"];
            reply_to?: components["schemas"]["MessageSeq"];
            room: components["schemas"]["Name"];
            /** @description Whether text will be appended to the message until an edit finishes it. */
            streaming?: boolean;
            text: components["schemas"]["Text"];
            /**
             * @description The seq of a thread's root message, to send this message as a reply in that thread. Such a reply cannot mention
             *     `"room"`.
             */
            thread?: components["schemas"]["MessageSeq"];
            /**
             * Format: int32
             * @description The equivalent of the `Request-Timeout-Ms` header.
             */
            timeout_ms?: number;
            type: components["schemas"]["PostType"];
        };
        /** @description Sends a batch of messages, like `POST /v1/rooms/{room}/messages/batch`. */
        SocketPosts: {
            id: components["schemas"]["FrameId"];
            /** @description The equivalent of the `Idempotency-Key` header. */
            idempotency_key?: components["schemas"]["FrameKey"];
            /** @description The equivalent of the `If-Lock` header: `NAME;token=N`. */
            if_lock?: string;
            /** @description The equivalent of the `If-Match` header, with the revision as a plain number. */
            if_match?: components["schemas"]["Rev"];
            /** @description The equivalent of the `If-Unencrypted` header. */
            if_unencrypted?: boolean;
            messages: components["schemas"]["BatchMessage"][];
            room: components["schemas"]["Name"];
            /**
             * Format: int32
             * @description The equivalent of the `Request-Timeout-Ms` header.
             */
            timeout_ms?: number;
            type: components["schemas"]["PostsType"];
        };
        /** @description An error, with the number of milliseconds to wait before retrying if the node can estimate it. */
        SocketProblem: {
            /**
             * @description Tells apart errors with the same `code`. `quota`: a quota is used up. `slow_mode`: the room's slow mode forbids
             *     the send. `suspended`: the user is suspended. `read_only`: the room is archived, or read-only for the caller.
             *     `check`: an external check refused the message or could not be reached. `second_factor`: a second factor is
             *     needed besides the password. `confirmation`: prove your identity with `POST /v1/me/confirmation` first.
             *     `guesses`: too many wrong codes were tried. `call_ended`: the call is over. `call_full`: the call has no place
             *     for another participant. `not_in_call`: this `peer` is not in the call.
             *     `encrypted`: the room is end-to-end encrypted, and the text would not be.
             */
            cause?: string;
            code: string;
            detail: string;
            /** @description Whether the request took effect: `not_applied` or `unknown`. */
            outcome: string;
            request_id: string;
            /** Format: int64 */
            retry_after_ms?: number;
            retryable: boolean;
            /** Format: int32 */
            status: number;
            title: string;
            type: string;
        };
        /**
         * Format: quorate-start
         * @description Where to begin: `now`, `start` (the oldest change that is kept), or the position from an earlier response.
         * @example start
         */
        StartPosition: string;
        /**
         * Format: quorate-subject
         * @description A user's id at an issuer, as given by the `sub` claim of its tokens: 1 to 255 bytes.
         * @example 248289761001
         */
        Subject: string;
        /** @description A user's report about a whole room or about a user. It has either `room_id` or `user_id`. */
        SubjectReport: {
            at: components["schemas"]["Time"];
            by: string;
            reason: string;
            /**
             * Format: int64
             * @description The report's id.
             */
            report: number;
            /** @description The room's present name. Absent if the room is deleted. */
            room?: string;
            /**
             * Format: int64
             * @description The id of the reported room.
             */
            room_id?: number;
            /** @description The room's present title, if it has one. */
            title?: string;
            /** @description The user's present name. Absent if the user is deleted. */
            user?: string;
            /**
             * Format: int64
             * @description The id of the reported user.
             */
            user_id?: number;
        };
        /** @description A room with the caller's membership details and unread counts. */
        Summary: {
            /** @description Whether the room is archived, so that nobody can send, edit, react or pin in it. */
            archived?: boolean;
            attributes?: components["schemas"]["Attributes"];
            created_at: components["schemas"]["Time"];
            created_by: components["schemas"]["Name"];
            /**
             * @description Whether each message notifies as a direct message. That holds in a room of the kind `direct`, and in a direct chat
             *     that a Matrix client has begun, until a third member joins.
             */
            direct?: boolean;
            /**
             * Format: int64
             * @description The number of messages that were edited to mention the caller after the caller had read them. The caller's next
             *     read receipt resets this count.
             */
            edit_mentions?: number;
            /** @description Whether Matrix clients have turned on end-to-end encryption. This API can neither read nor write encrypted texts. */
            encrypted?: boolean;
            first_seq: components["schemas"]["Seq"];
            /** @description The seq of the first message that counts in `unread`. Absent if there is none. Open the room there. */
            first_unread?: components["schemas"]["MessageSeq"];
            /**
             * @description Whether the room is a direct chat of several people. Its `kind` is `group`, but its members are fixed, and the
             *     rules of direct rooms hold. Name it after its other members, unless it has a title.
             */
            group_chat?: boolean;
            /**
             * @description True if the room is a group that hides earlier messages from new members. Absent otherwise. A room that a Matrix
             *     client created uses Matrix's history visibility instead.
             */
            hide_history?: boolean;
            /** Format: int64 */
            id: number;
            /** @description The rule for joining the room. If absent, a public room is `open` and others are `invite`. */
            join?: components["schemas"]["Join"];
            /** @description The seq of the room's newest message at the time when the caller joined. */
            joined_seq: components["schemas"]["Seq"];
            kind: components["schemas"]["RoomKind"];
            last_message?: components["schemas"]["Message"];
            last_seq: components["schemas"]["Seq"];
            /** @description The caller's notification level for this room, if one is set. `muted` overrides it. */
            level?: components["schemas"]["NotificationLevel"];
            /**
             * @description Whether the room is in the directory. If absent, it is there while anybody may join it. Non-members find an
             *     unlisted room in no list or search, and need its name.
             */
            listed?: boolean;
            /** @description If the caller has marked the room as unread, the seq of the first message to read again. */
            marked_unread?: components["schemas"]["MessageSeq"];
            /** @description Whether Matrix clients are in a call in the room. Only a Matrix client, such as Element, can join it. */
            matrix_call?: boolean;
            /** Format: int64 */
            member_count: number;
            /** @description What plain members may do besides writing. Absent if they may do none of it. */
            members_may?: components["schemas"]["MembersMay"];
            /**
             * Format: int64
             * @description The number of unread messages that mention the caller, counted up to 100.
             * @default 0
             */
            mentions: number;
            /** @description Whether the caller has turned off notifications for this room. */
            muted?: boolean;
            /**
             * @description The seq up to which the caller has read.
             * @default 0
             */
            read: components["schemas"]["Seq"];
            /** @description The limits on the room's history. If absent, all messages are kept. */
            retention?: components["schemas"]["Retention"];
            rev: components["schemas"]["Rev"];
            /** @description The caller's role in the room. */
            role: components["schemas"]["Role"];
            room: components["schemas"]["Name"];
            /**
             * @description Who may send and edit messages. If absent, all who may read the room. Matrix's power levels can restrict it
             *     further.
             */
            send?: components["schemas"]["Senders"];
            /**
             * Format: int64
             * @description The time that a user must wait between two messages. Owners, moderators, admins and services are exempt. Absent
             *     unless the room is in slow mode.
             */
            slow_ms?: number;
            /**
             * Format: int64
             * @description The number of replies that mention the caller and are unread in their thread, counted up to 100.
             * @default 0
             */
            thread_mentions: number;
            /**
             * Format: int64
             * @description The number of unread replies in the threads that the caller follows.
             * @default 0
             */
            thread_unread: number;
            title?: components["schemas"]["Title"];
            /**
             * Format: int64
             * @description The number of unread messages.
             * @default 0
             */
            unread: number;
        };
        Suspension: {
            at: components["schemas"]["Time"];
            /** @description The admin who suspended the user. Absent if that admin was deleted. */
            by?: string;
            reason: string;
            until?: components["schemas"]["Time"];
            user: components["schemas"]["Name"];
        };
        SuspensionList: {
            next_cursor?: string;
            suspensions: components["schemas"]["Suspension"][];
        };
        Sync: {
            events: components["schemas"]["FeedEvent"][];
            /** @description Whether more events are already available. */
            more: boolean;
            /** @description The position to pass to the next request. */
            position: string;
        };
        /** @description All fields are absent if the ticket is unknown, used or expired. */
        TakenHandOver: {
            content?: string;
            /** @description The origin of the page that left the content. Absent unless that origin is or was a node's. */
            origin?: string;
            /** @description The user who left the content. */
            user?: string;
        };
        /** @description What the page and mails show of the team. A field is absent until an admin sets it. */
        Team: {
            /** @description The id of the logo's file. */
            logo?: string;
            /** @description The path of the logo. It is valid on every node, and needs no token. */
            logo_url?: string;
            name?: string;
        };
        /**
         * Format: quorate-team-name
         * @description The team's name: 1 to 128 bytes without control characters.
         * @example Acme
         */
        TeamName: string;
        /** @description A merge patch (RFC 7396) for the team. */
        TeamPatch: {
            /** @description A PNG, JPEG, GIF or WebP of at most 1 MiB and 2048 pixels a side, which the caller has uploaded. */
            logo?: components["schemas"]["FileId"] | null;
            name?: components["schemas"]["TeamName"] | null;
        };
        /** @description What an issuer has said about a person. */
        TestedSignIn: {
            /** @description Absent if the issuer does not decide who is an admin. */
            admin?: boolean;
            display_name?: string;
            issuer: components["schemas"]["Issuer"];
            /** @description The name from which a new account's name is derived. */
            user: string;
        };
        /**
         * Format: quorate-text
         * @description The text of a message: up to 64 KiB of UTF-8.
         * @example hello, everyone
         */
        Text: string;
        /** @description The replies to a message, kept apart from the room's main conversation. */
        Thread: {
            /**
             * @description Whether the caller follows the thread.
             * @default false
             */
            following: boolean;
            /** @description The seq of the last reply. */
            last_seq: components["schemas"]["Seq"];
            /**
             * Format: int64
             * @description The number of replies after `read` that mention the caller, up to 100.
             * @default 0
             */
            mentions: number;
            /**
             * @description The root message of the thread. If the room's retention limits have deleted that message, this is a placeholder
             *     that looks like a redacted message and does not name the sender.
             */
            message: components["schemas"]["Message"];
            /** @description The seq up to which the caller has read the thread, or 0 if they have read none of it. */
            read: components["schemas"]["Seq"];
            /** Format: int64 */
            replies: number;
            /** Format: int64 */
            unread: number;
        };
        ThreadList: {
            next_cursor?: string;
            /** @description The threads, ordered by their last reply, newest first. */
            threads: components["schemas"]["Thread"][];
        };
        /** @description A thread and one page of its replies, oldest first. */
        ThreadPage: {
            /**
             * @description Whether the caller follows the thread.
             * @default false
             */
            following: boolean;
            /** @description The seq of the last reply. */
            last_seq: components["schemas"]["Seq"];
            /**
             * Format: int64
             * @description The number of replies after `read` that mention the caller, up to 100.
             * @default 0
             */
            mentions: number;
            /**
             * @description The root message of the thread. If the room's retention limits have deleted that message, this is a placeholder
             *     that looks like a redacted message and does not name the sender.
             */
            message: components["schemas"]["Message"];
            messages: components["schemas"]["Message"][];
            next_cursor?: string;
            /** @description The seq up to which the caller has read the thread, or 0 if they have read none of it. */
            read: components["schemas"]["Seq"];
            /** Format: int64 */
            replies: number;
            /** Format: int64 */
            unread: number;
        };
        ThreadRead: {
            /** @description The seq of the last reply that the caller has read. */
            seq: components["schemas"]["Seq"];
        };
        /** @description A request to finish a sign-in with OpenID Connect. */
        TicketSession: {
            device?: components["schemas"]["Device"];
            /**
             * @description The token of the invitation at which the sign-in began. If an admin has mailed it to somebody whose account
             *     waits for them, the person gets that account.
             */
            invite?: string;
            /** @description The value of `quorate_ticket` in the fragment of the URL to which the browser returned. */
            ticket: string;
            /** @description The random text whose SHA-256 the client sent as `challenge` when it began this sign-in. */
            verifier?: string;
        };
        /**
         * Format: date-time
         * @description A time in RFC 3339 format, in UTC with milliseconds.
         * @example 2026-01-31T12:00:00.000Z
         */
        Time: string;
        /**
         * @description A time of day, from `00:00` to `23:59`.
         * @example 22:00
         */
        TimeOfDay: string;
        /**
         * Format: quorate-title
         * @description A line of text: up to 1024 bytes without control characters.
         * @example The lobby
         */
        Title: string;
        /**
         * Format: int64
         * @description A fencing token: a number that increases each time a lock is acquired, and is never reset.
         * @example 17592186044458
         */
        Token: number;
        /** @description A new secret for an authenticator app. */
        TotpSetup: {
            /** @description The secret in base32, for typing. */
            secret: string;
            /** @description The secret as an `otpauth:` URL, for a QR code. */
            url: string;
        };
        /** @description A request to transfer leadership. */
        Transfer: {
            /** @description The id of the new leader. If absent, the leader chooses another voter. */
            to?: components["schemas"]["NodeId"];
        };
        /** @description A transaction. If all conditions hold, the operations in `then` run; otherwise those in `else`. */
        Txn: {
            else?: components["schemas"]["TxnOperation"][];
            if?: components["schemas"]["TxnCondition"][];
            then: components["schemas"]["TxnOperation"][];
        };
        /** @description A condition on a record, user, room, message or lock. Set either `rev` or `absent: true`. */
        TxnCondition: {
            absent?: boolean;
            /** @description The path of a record, user, room, message or lock, without a query. */
            path: components["schemas"]["TxnPath"];
            rev?: components["schemas"]["Rev"];
        };
        /** @enum {string} */
        TxnMethod: "POST" | "PUT" | "PATCH" | "DELETE";
        /** @description One write in a transaction, with the same method, path and body as a separate request. */
        TxnOperation: {
            /** @description It must match the schema of the route. Omit it if the route takes no body. */
            body?: components["schemas"]["AnyValue"];
            method: components["schemas"]["TxnMethod"];
            path: components["schemas"]["TxnPath"];
        };
        TxnOutcome: {
            /** @description The result of each operation that ran. */
            results: components["schemas"]["TxnResult"][];
            /** @description The revision of the last change. */
            rev: components["schemas"]["Rev"];
            /** @description Whether all conditions held, so that `then` ran instead of `else`. */
            succeeded: boolean;
        };
        /**
         * Format: quorate-txn-path
         * @description The path of one operation in a transaction. It is percent-encoded as if the operation were sent as a separate request.
         * @example /v1/records/stock/longjing
         */
        TxnPath: string;
        /** @description The response that the operation would have received as a separate request. */
        TxnResult: {
            body?: components["schemas"]["AnyValue"];
            /** Format: int32 */
            status: number;
        };
        Typing: {
            typing: boolean;
        };
        /** @description A user started or stopped typing. Discard the indicator after 6 seconds unless it is repeated. */
        TypingEvent: {
            room: components["schemas"]["Name"];
            typing: boolean;
            user: components["schemas"]["Name"];
        };
        Undeletion: {
            /** @description A new name for the restored room or user. Required if the old name has been taken since. */
            name?: components["schemas"]["Name"];
        };
        Undo: {
            /** @description Whether memberships or Matrix events of any room or user are still being restored or removed. */
            running: boolean;
            /**
             * Format: int64
             * @description How long a deletion can be undone.
             */
            within_ms: number;
            /**
             * Format: int64
             * @description The largest allowed `within_ms`: half of the leader's `--erase-within`.
             */
            within_ms_max: number;
        };
        UnreadMark: {
            /** @description The seq of the first message to read again. */
            seq: components["schemas"]["MessageSeq"];
        };
        /**
         * @description The token in the unsubscribe link of a mail.
         * @example 3f2a9c0b
         */
        UnsubscribeToken: string;
        User: {
            attributes?: components["schemas"]["Attributes"];
            /** @description The URL of a picture, or the id of an uploaded file. */
            avatar?: components["schemas"]["Avatar"];
            /** @description True if an admin has marked the user as a bot. Absent otherwise. */
            bot?: boolean;
            created_at: components["schemas"]["Time"];
            display_name: components["schemas"]["DisplayName"];
            email?: components["schemas"]["Email"];
            /** @description True if the user is a guest, and so has the rights that the policy gives to guests. Absent otherwise. */
            guest?: boolean;
            /** Format: int64 */
            id: number;
            rev: components["schemas"]["Rev"];
            /** @default user */
            role: components["schemas"]["UserRole"];
            user: components["schemas"]["Name"];
        };
        /** @description The user's current profile, or a notice that the user was deleted. */
        UserChange: components["schemas"]["User"] | components["schemas"]["UserDeletion"];
        UserDeletion: {
            /** @description Always `true`. */
            deleted: boolean;
            /** Format: int64 */
            user_id: number;
        };
        /**
         * @description A changed user profile, or a notice that any profile may have changed. After a notice, reload the profiles that you
         *     display.
         */
        UserEvent: components["schemas"]["User"] | components["schemas"]["AllUsers"];
        /** @description A named group of users who can be mentioned together. */
        UserGroup: {
            group: string;
            members: string[];
            rev: components["schemas"]["Rev"];
        };
        UserGroupList: {
            groups: components["schemas"]["UserGroup"][];
        };
        UserList: {
            next_cursor?: string;
            users: components["schemas"]["User"][];
        };
        /**
         * @description A merge patch (RFC 7396) for a user. Omitted fields are unchanged. Null removes a value or restores its default,
         *     but is refused for `user`.
         */
        UserPatch: {
            attributes?: components["schemas"]["Attributes"] | null;
            avatar?: components["schemas"]["Avatar"] | null;
            /** @description Whether the user is a bot. A bot may read the changes of its rooms through its own consumer group. */
            bot?: boolean | null;
            display_name?: components["schemas"]["DisplayName"] | null;
            email?: components["schemas"]["Email"] | null;
            /** @description Whether the user is a guest, and so has the rights that the policy gives to guests. */
            guest?: boolean | null;
            password?: components["schemas"]["Password"] | null;
            role?: components["schemas"]["UserRole"] | null;
            user?: components["schemas"]["Name"];
        };
        /**
         * @description A user's role in the whole store, as opposed to a role in a room. `service`: A program, such as a bot. It has a user's rights, and may also use the features for backend services (the change
         *     feed, hooks and so on). `admin`: An administrator, with almost all rights of root. Only root can take backups, for example.
         * @enum {string}
         */
        UserRole: "user" | "service" | "admin";
        /**
         * @description Which other users a caller can find: all, those whose name the caller knows, or those who share a room with the
         *     caller.
         * @enum {string}
         */
        UserSearch: "all" | "by_name" | "shared_rooms";
        /** @description The hashes of all nodes' states, each computed after the same log entry. */
        Verification: {
            /** @description Whether every node returned a hash and all hashes are equal. */
            agree: boolean;
            /**
             * Format: int64
             * @description The index of the log entry after which the states were hashed.
             */
            index: number;
            nodes: components["schemas"]["NodeHash"][];
            /** Format: int64 */
            revision: number;
        };
        /**
         * Format: int32
         * @description Milliseconds after which a delivery that was not acknowledged is delivered again.
         * @default 30000
         * @example 30000
         */
        Visibility: number;
        WaitingPeople: {
            users: components["schemas"]["User"][];
        };
        /** @description The result of a browser's `PushSubscription.toJSON()`. Other fields are ignored. */
        WebPush: {
            endpoint: components["schemas"]["PushUrl"];
            keys: components["schemas"]["WebPushKeys"];
        };
        /** @description The keys of a Web Push subscription, both in base64url. */
        WebPushKeys: {
            /** @description 16 bytes. */
            auth: string;
            /**
             * Format: quorate-p256-point
             * @description An uncompressed P-256 point.
             */
            p256dh: string;
        };
        ChangeData: {
            account: components["schemas"]["AccountChange"];
            edit: components["schemas"]["Edited"];
            election: components["schemas"]["ElectionChange"];
            files: components["schemas"]["NoData"];
            lock: components["schemas"]["LockChange"];
            member: components["schemas"]["MemberEvent"];
            message: components["schemas"]["Message"];
            pin: components["schemas"]["PinEvent"];
            reaction: components["schemas"]["ReactionEvent"];
            receipt: components["schemas"]["ReceiptChange"];
            record: components["schemas"]["RecordChange"];
            redact: components["schemas"]["Redacted"];
            report: components["schemas"]["NoData"];
            room: components["schemas"]["RoomEvent"];
            room_deleted: components["schemas"]["RoomDeletion"];
            service: components["schemas"]["ServiceChange"];
            user: components["schemas"]["UserChange"];
        };
    };
    responses: never;
    parameters: {
        /** @description Makes retries safe. For 24 hours, a caller who repeats a request with the same key gets the outcome of the first request. docs/api/requests.md lists the exceptions. */
        "header-Idempotency-Key": string;
        /** @description `NAME;token=N`: apply the write only if this lock is held with this token. The name is percent-encoded. */
        "header-If-Lock": string;
        /** @description Write only if the entity has one of these ETags or, with `*`, if it exists. Weak ETags never match. */
        "header-If-Match": string;
        /** @description Return 304 if the entity still has one of these ETags. */
        "header-If-None-Match": string;
        /** @description Write only if the entity does not exist. */
        "header-If-None-Match-of-a-write": "*";
        /** @description Return the range only if the file has this ETag. Otherwise return the whole file. */
        "header-If-Range": string;
        /** @description Apply the write only if the room is not end-to-end encrypted. Otherwise it gets 409 with the cause `encrypted`. It has no effect below cluster version 7. */
        "header-If-Unencrypted": "true";
        /** @description Resume after the event with this id. Takes precedence over a starting point in the query. */
        "header-Last-Event-ID": string;
        /** @description One range, such as `bytes=0-1023`. Any other value returns the whole file. */
        "header-Range": string;
        /** @description How long the node may work on the request, in milliseconds. */
        "header-Request-Timeout-Ms": number;
        /** @description The `X-Quorate-Position` of an earlier response. The read waits until the node's state is at least that recent. */
        "header-X-Quorate-Min-Position": string;
        /** @description The user to act as, percent-encoded. Only with `--auth open` and no token. The default is root. */
        "header-X-Quorate-User": string;
        /** @description An id of 1 to 128 visible ASCII characters, echoed in the response and written to the node's log. If it is absent or invalid, the node generates one. */
        "header-X-Request-Id": string;
        /** @description The app's name, percent-encoded. */
        "path-app": components["schemas"]["Name"];
        /** @description The app's address as the list shows it, such as `app.example`. */
        "path-app-of-blockMatrixApp": components["schemas"]["Name"];
        /** @description The app's address as the list shows it, such as `app.example`. */
        "path-app-of-unblockMatrixApp": components["schemas"]["Name"];
        /** @description The file's name, which differs between builds. */
        "path-asset": string;
        /** @description The number of the connection. */
        "path-assistant": number;
        /** @description The `backup` id returned when the backup was started. */
        "path-backup": components["schemas"]["Name"];
        /** @description The check's name, percent-encoded. */
        "path-check": components["schemas"]["Name"];
        /** @description The collection's name, percent-encoded. */
        "path-collection": components["schemas"]["Name"];
        /** @description The deletion's number, as `GET /v1/deletions` lists it. */
        "path-deletion": components["schemas"]["Rev"];
        /** @description The caller's name for the device, percent-encoded. */
        "path-device": components["schemas"]["Name"];
        /** @description The election's name, percent-encoded. */
        "path-election": components["schemas"]["Name"];
        /** @description The emoji's name without its colons, percent-encoded. */
        "path-emoji": components["schemas"]["EmojiName"];
        /** @description The entry's `id`. */
        "path-entry": string;
        /** @description Must be `login`. No other entry can come back. */
        "path-entry-of-allowRoomAccess": string;
        /** @description The file's id. */
        "path-file": components["schemas"]["FileId"];
        /** @description The group's name, percent-encoded. The letters A to Z are converted to lower case. */
        "path-group": components["schemas"]["Name"];
        /** @description The group's name, percent-encoded. */
        "path-group-of-ack": components["schemas"]["Name"];
        /** @description The group's name, percent-encoded. */
        "path-group-of-deleteGroup": components["schemas"]["Name"];
        /** @description The group's name, percent-encoded. */
        "path-group-of-extendDeliveries": components["schemas"]["Name"];
        /** @description The group's name, percent-encoded. */
        "path-group-of-getGroup": components["schemas"]["Name"];
        /** @description The group's name, percent-encoded. */
        "path-group-of-listDeadLetters": components["schemas"]["Name"];
        /** @description The group's name, percent-encoded. */
        "path-group-of-nack": components["schemas"]["Name"];
        /** @description The group's name, percent-encoded. */
        "path-group-of-nextDeliveries": components["schemas"]["Name"];
        /** @description The group's name, percent-encoded. */
        "path-group-of-putGroup": components["schemas"]["Name"];
        /** @description The group's name, percent-encoded. */
        "path-group-of-requeue": components["schemas"]["Name"];
        /** @description The hook's name, percent-encoded. */
        "path-hook": components["schemas"]["Name"];
        /** @description The passkey's number. */
        "path-id": number;
        /** @description The candidate's name, percent-encoded. */
        "path-id-of-deleteCandidate": components["schemas"]["Name"];
        /** @description The node's id. */
        "path-id-of-promoteReplica": components["schemas"]["NodeId"];
        /** @description The candidate's name, percent-encoded. */
        "path-id-of-putCandidate": components["schemas"]["Name"];
        /** @description The node's id. */
        "path-id-of-refillNode": components["schemas"]["NodeId"];
        /** @description The node's id. */
        "path-id-of-removeNode": components["schemas"]["NodeId"];
        /** @description The delivery's id, which is the position of its change. */
        "path-id-of-retryHookDelivery": components["schemas"]["Position"];
        /** @description The link's number. */
        "path-id-of-revokeInviteLink": number;
        /** @description The instance's name, percent-encoded. */
        "path-instance": components["schemas"]["Name"];
        /** @description The issuer's name, as `GET /v1/sign-in` lists it. */
        "path-issuer": string;
        /** @description The key's number. */
        "path-key": number;
        /** @description The record's key, percent-encoded. */
        "path-key-of-deleteRecord": components["schemas"]["RecordKey"];
        /** @description The record's key, percent-encoded. */
        "path-key-of-getRecord": components["schemas"]["RecordKey"];
        /** @description The record's key, percent-encoded. */
        "path-key-of-putRecord": components["schemas"]["RecordKey"];
        /** @description An emoji or a short word, percent-encoded. */
        "path-key-of-react": components["schemas"]["ReactionKey"];
        /** @description An emoji or a short word, percent-encoded. */
        "path-key-of-unreact": components["schemas"]["ReactionKey"];
        /** @description The lock's name, percent-encoded. */
        "path-lock": components["schemas"]["Name"];
        /** @description The key of the value, percent-encoded. */
        "path-name": components["schemas"]["Name"];
        /** @description A name that the caller chooses, such as a UUID. Scheduled messages have the same names. */
        "path-name-of-cancelReminder": components["schemas"]["Name"];
        /** @description A name that the caller chooses, such as a UUID. It becomes the message's `client_id`. */
        "path-name-of-cancelScheduled": components["schemas"]["Name"];
        /** @description The incoming hook's name, percent-encoded. */
        "path-name-of-deleteIncoming": components["schemas"]["Name"];
        /** @description A name that the caller chooses, such as a UUID. Scheduled messages have the same names. */
        "path-name-of-putReminder": components["schemas"]["Name"];
        /** @description A name that the caller chooses, such as a UUID. It becomes the message's `client_id`. */
        "path-name-of-putScheduled": components["schemas"]["Name"];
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
        /** @description The `id` in the service's registration, percent-encoded. */
        "path-service-of-deleteAppService": components["schemas"]["Name"];
        /** @description The `id` in the service's registration, percent-encoded. */
        "path-service-of-putAppService": components["schemas"]["Name"];
        /** @description The session's number. */
        "path-session": number;
        /** @description The ticket from `POST /v1/me/hand-over`. */
        "path-ticket": string;
        /** @description The token from the unsubscribe link in a digest mail. */
        "path-token": components["schemas"]["UnsubscribeToken"];
        /** @description The secret part of the hook's URL. */
        "path-token-of-postIncoming": string;
        /** @description The user's name, percent-encoded. */
        "path-user": components["schemas"]["Name"];
        /** @description The user's id. */
        "path-user_id": number;
        /** @description Return the messages after this seq. */
        "query-after": number;
        /** @description Only messages sent at this time or later. */
        "query-after-of-search": string;
        /** @description If `true`, list all rooms, not only the caller's. For admins. */
        "query-all": "true" | "false";
        /** @description If `true`, also list the reports about rooms and users, in `subject_reports`. `limit` counts both kinds. */
        "query-all-of-listReports": "true" | "false";
        /** @description Return a page with this seq in the middle. */
        "query-around": number;
        /** @description Start at the first message that was sent at or after this time. */
        "query-at": string;
        /** @description `KEY:VALUE`: only rooms whose top-level attribute `KEY` is this string, number or boolean. If the caller is an admin, all rooms are searched, unless `all=false` is given. Continue while there is a `next_cursor`, even if a page is not full. */
        "query-attribute": string;
        /** @description `KEY:VALUE`: only rooms whose top-level attribute `KEY` is this string, number or boolean. Invitations are left out. Continue while there is a `next_cursor`, even if a page is not full. */
        "query-attribute-of-getOverview": string;
        /** @description `KEY:VALUE`: only messages whose top-level attribute `KEY` is this string, number or boolean. */
        "query-attribute-of-search": string;
        /** @description Return the messages before this seq. */
        "query-before": number;
        /** @description Only messages sent before this time. */
        "query-before-of-search": string;
        /** @description The base64url-encoded SHA-256 of a random secret that the client keeps. To exchange the sign-in's ticket for a session, the client must then send that secret as `verifier` to `POST /v1/sessions`. */
        "query-challenge": string;
        /** @description The `next_cursor` of the previous page. It is opaque, and valid only for the same list. */
        "query-cursor": string;
        /** @description If `true`, also end the hooks, invite links, keys, sessions and scheduled messages that were made with the key. Under the policy's `strict_grants` they always end. */
        "query-end_grants": "true" | "false";
        /** @description If `true`, also erase the user's content and name. docs/api/erasure.md lists what stays. For admins. The response is 202, and `GET /v1/erasures` shows the progress. */
        "query-erase": "true" | "false";
        /** @description Return only these kinds of events, separated by commas. */
        "query-events": string;
        /** @description If `true`, take the lock away from all holders. For admins and services. Requires `reason`. */
        "query-force": "true" | "false";
        /** @description Also find the inflected forms of each word without quotes, such as `servers` for `server`. The order `best` puts the messages with the exact words first. */
        "query-forms": "true" | "false";
        /** @description Only messages with a file that was not deleted. */
        "query-has_file": "true";
        /** @description If `true`, leave out the instances that are `critical`. */
        "query-healthy": "true" | "false";
        /** @description Scale a picture down to at most this many pixels high. */
        "query-height": number;
        /** @description A user id to look up. Works like `name`, and can be combined with it. */
        "query-id": number[];
        /** @description The user's id from the list of requests. It is required if the account is already deleted. */
        "query-id-of-approveErasureRequest": number;
        /** @description The user's id from the list of requests. It is required if the account is already deleted. */
        "query-id-of-declineErasureRequest": number;
        /** @description The user's id. It requires `erase=true`, and allows erasing a user whose account is already deleted. */
        "query-id-of-deleteUser": number;
        /** @description The user's id. It requires `erase=true`, and allows erasing a user whose account is already deleted. */
        "query-id-of-deleteUserUnderApi": number;
        /** @description List only the erasure of the user with this id. */
        "query-id-of-listErasures": number;
        /** @description If `true`, return a piece of the index that lists the uploaded files, instead of a piece of the backup. Pieces beyond the end of the index are empty. */
        "query-index": boolean;
        /** @description The `iss` claim of the identity's JWTs. */
        "query-issuer": string;
        /** @description The languages whose forms `forms` finds for words in Latin letters, as codes of ISO 639. The default is all that have a stemmer. Other languages are ignored. */
        "query-language": string;
        /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
        "query-level": "linearizable" | "local";
        /** @description The maximum number of items to return. */
        "query-limit": number;
        /** @description The maximum number of changes to return. */
        "query-limit-of-listChanges": number;
        /** @description The `link` value in a URL from `POST /v1/files/{file}/link`. It authorizes the download without a token. */
        "query-link": string;
        /** @description A user name to look up. May be repeated. Unknown users are left out, and the response has only one page. */
        "query-name": string[];
        /** @description The file name shown to readers: 1 to 255 bytes, without control characters, slashes or backslashes. It must not be `.` or `..`. */
        "query-name-of-a-file": string;
        /** @description Returns only the emoji with these names, without their colons. It cannot be combined with `limit` or `cursor`. */
        "query-name-of-listEmoji": string[];
        /** @description The name of a member or of a group of users, or `here` for the members who are online. May be repeated. Letter case is ignored. In a room with more than 10,000 members, `here` does not work, and a member's name must have the right letter case. */
        "query-name-of-lookUpMentions": string[];
        /** @description Read `from:`, `in:`, `has:`, `before:`, `after:` and `on:` in `q` as filters. `from:` and `in:` replace `sender` and `room`. A wrong one gives 422, with a `detail` for the person who typed it, and the same as fields in `search`. */
        "query-operators": "true" | "false";
        /** @description The order of the results. `best` prefers short messages and messages that contain the words often. Without words, the order is always `newest`. */
        "query-order": "best" | "newest";
        /** @description List only the mails in this state. */
        "query-outcome": "waiting" | "sent" | "refused" | "expired" | "withdrawn";
        /** @description Return the events after this position. By default, only new events are returned. */
        "query-position": string;
        /** @description The `position` of an earlier response. If the service has not changed since that response, the request waits up to `wait_ms` for a change. */
        "query-position-of-getService": string;
        /** @description Where to begin: `now`, `start` (the oldest retained change), or the position from an earlier response. */
        "query-position-of-listChanges": string;
        /** @description Only the keys that begin with this prefix. */
        "query-prefix": string;
        /** @description Also deliver the `presence` events of these users (at most 500). */
        "query-presence": string[];
        /** @description If `true`, list the rooms that anybody may join, without unlisted ones. This cannot be combined with `all=true` or `attribute`. */
        "query-public": "true" | "false";
        /** @description Without `room`, also search the public rooms that the caller may read and has not joined. */
        "query-public-of-search": "true" | "false";
        /** @description The words to search for. Each must be the beginning of a word in the user's name or display name. Case and accents are ignored, and the best matches come first. */
        "query-q": string;
        /** @description The words to search for. Each must be the beginning of a word in the room's name or title. Case and accents are ignored. With `public=true`, any part of the name or title matches too. Continue while there is a `next_cursor`, even if a page is not full. */
        "query-q-of-listRooms": string;
        /** @description Words that a message must all contain, in its text or in the names of its files. Case and accents are ignored. Put a phrase in double quotes. `tea*` finds words that begin with `tea`. `q` may be empty if `sender`, `before`, `after`, `has_file` or `attribute` is given. */
        "query-q-of-search": string;
        /** @description Why the lock is taken away. The reason is reported to the holders. Only with `force=true`. */
        "query-reason": string;
        /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
        "query-redirect": "true" | "false";
        /** @description The page to which the browser returns after the sign-in. Its origin must be a node, `--public-url` or a `--cors-origin`. Defaults to the cluster's own page. With the fragment `#matrix_app`, a Matrix app that the user approves in the new session is renewed at the issuer. */
        "query-return_to": string;
        /** @description The room whose call you have joined. */
        "query-room": string;
        /** @description With `seq`, a forward that shows the file. Its readers may read the file. */
        "query-room-of-getFile": string;
        /** @description Only this room. It cannot be combined with `attribute`. */
        "query-room-of-getOverview": string;
        /** @description With `seq`, a forward that shows the file. Its readers may read the file. */
        "query-room-of-linkFile": string;
        /** @description Return only the changes of this room. */
        "query-room-of-listChanges": string;
        /** @description Search only this room. It can be any room that the caller may read. */
        "query-room-of-search": string;
        /** @description Only messages sent by this user. */
        "query-sender": string;
        /** @description The seq of that forward. */
        "query-seq": number;
        /** @description To keep waiting for an unfinished comparison, pass the `index` from its response. You then get the result of that comparison or of a later one. */
        "query-since": number;
        /** @description List the deliveries in this state. A hook keeps only the last 100 that were `delivered`. */
        "query-state": "pending" | "failed" | "delivered";
        /** @description What you are about to do. `demotion` also stands for a plain deletion and an erasure. `takeover` is like `demotion`, but lists passwords, identities and roles under every policy. */
        "query-step": "removal" | "demotion" | "takeover";
        /** @description The `sub` claim of the identity's JWTs. */
        "query-subject": string;
        /** @description The IANA time zone of the days in `before:`, `after:` and `on:`, such as `Europe/Berlin`. */
        "query-time_zone": string;
        /** @description The fencing token that you got when you acquired the lock. Give either this or `force=true`. */
        "query-token": number;
        /** @description If `true`, list only followed threads with unread replies, and threads with an unread mention of the caller. */
        "query-unread": "true" | "false";
        /** @description If `true`, list only what the caller has not read. */
        "query-unread-of-listFollowedThreads": "true" | "false";
        /** @description If `true`, list only what the caller has not read. */
        "query-unread-of-listMentions": "true" | "false";
        /** @description List only the last erasure of a user who had this name. Use it instead of `id`. */
        "query-user": string;
        /** @description The user who owns the sessions. Defaults to the caller. Only admins and root may name another user. */
        "query-user-of-endSession": string;
        /** @description The user who owns the sessions. Defaults to the caller. Only admins and root may name another user. */
        "query-user-of-listSessions": string;
        /** @description The user whose reaction is removed, instead of the caller's. */
        "query-user-of-unreact": string;
        /** @description Like `user`, but by id, which also works for a deleted user. Give at most one of the two. */
        "query-user_id": number;
        /** @description Also show the node's id, its Raft state, the leader and the term. */
        "query-verbose": "" | "true" | "false";
        /** @description How many milliseconds to wait if there is nothing to return yet. */
        "query-wait_ms": number;
        /** @description Scale a picture down to at most this many pixels wide. */
        "query-width": number;
        /** @description Extra fields. `reactions` adds each message's `reactions`, as `GET /v1/rooms/{room}/messages/{seq}/reactions` returns them. `replies` adds `replies` (a count) and `last_reply` (a seq) to each message that has a thread. */
        "query-with": "reactions" | "replies" | "reactions,replies";
        /** @description Extra events to deliver. `deltas` adds the text of streaming messages as it is written. `signals` adds the short-lived data that members send with `POST /v1/rooms/{room}/signals`. */
        "query-with-of-streamAll": "deltas" | "signals" | "deltas,signals";
        /** @description Extra events to deliver. `deltas` adds the text of streaming messages as it is written. `signals` adds the short-lived data that members send with `POST /v1/rooms/{room}/signals`. */
        "query-with-of-sync": "deltas" | "signals" | "deltas,signals";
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
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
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
    getBackupCheck: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path: {
                /** @description The `backup` id returned when the backup was started. */
                backup: components["parameters"]["path-backup"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["BackupCheck"];
                };
            };
        };
    };
    getBackupPiece: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
                /** @description If `true`, return a piece of the index that lists the uploaded files, instead of a piece of the backup. Pieces beyond the end of the index are empty. */
                index?: components["parameters"]["query-index"];
            };
            header?: never;
            path: {
                /** @description The `backup` id returned when the backup was started. */
                backup: components["parameters"]["path-backup"];
                /** @description The piece's number, from 1. */
                piece: components["parameters"]["path-piece"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/octet-stream": string;
                };
            };
        };
    };
    getIceServers: {
        parameters: {
            query: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
                /** @description The room whose call you have joined. */
                room: components["parameters"]["query-room"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Ice"];
                };
            };
        };
    };
    listChanges: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
                /** @description Where to begin: `now`, `start` (the oldest retained change), or the position from an earlier response. */
                position?: components["parameters"]["query-position-of-listChanges"];
                /** @description The maximum number of changes to return. */
                limit?: components["parameters"]["query-limit-of-listChanges"];
                /** @description How many milliseconds to wait if there is nothing to return yet. */
                wait_ms?: components["parameters"]["query-wait_ms"];
                /** @description Return only the changes of this room. */
                room?: components["parameters"]["query-room-of-listChanges"];
                /** @description Return only these kinds of events, separated by commas. */
                events?: components["parameters"]["query-events"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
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
    listChecks: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["CheckList"];
                };
            };
        };
    };
    putCheck: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The check's name, percent-encoded. */
                check: components["parameters"]["path-check"];
            };
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["NewCheck"];
            };
        };
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Check"];
                };
            };
        };
    };
    deleteCheck: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The check's name, percent-encoded. */
                check: components["parameters"]["path-check"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    getCluster: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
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
    getAuthRule: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["AuthRule"];
                };
            };
        };
    };
    setAuthRule: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["NewAuthRule"];
            };
        };
        responses: {
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    getBackups: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Backups"];
                };
            };
        };
    };
    scheduleBackups: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["NewBackupSchedule"];
            };
        };
        responses: {
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    unscheduleBackups: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    examineCluster: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Findings"];
                };
            };
        };
    };
    getDiskErasure: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["DiskErasure"];
                };
            };
        };
    };
    eraseDisks: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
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
            /** @description Accepted. The work continues in the background. */
            202: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    getFileStore: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["FileStore"];
                };
            };
        };
    };
    setFileStore: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["NewFileStore"];
            };
        };
        responses: {
            /** @description Accepted. The work continues in the background. */
            202: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    addNode: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
            /** @description Accepted. The work continues in the background. */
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
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    promoteReplica: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The node's id. */
                id: components["parameters"]["path-id-of-promoteReplica"];
            };
            cookie?: never;
        };
        requestBody?: {
            content: {
                "application/json": components["schemas"]["Promotion"];
            };
        };
        responses: {
            /** @description Accepted. The work continues in the background. */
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
    refillNode: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                /** @description The node's id. */
                id: components["parameters"]["path-id-of-refillNode"];
            };
            cookie?: never;
        };
        requestBody?: {
            content: {
                "application/json": components["schemas"]["Refill"];
            };
        };
        responses: {
            /** @description Accepted. The work continues in the background. */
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
    preferLeaders: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["PreferredLeaders"];
            };
        };
        responses: {
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    addReplica: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
            /** @description Accepted. The work continues in the background. */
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
    skipCommand: {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["Skip"];
            };
        };
        responses: {
            /** @description Success, with no body. */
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
            /** @description Accepted. The work continues in the background. */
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
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
            /** @description Success. */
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
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
                /** @description To keep waiting for an unfinished comparison, pass the `index` from its response. You then get the result of that comparison or of a later one. */
                since?: components["parameters"]["query-since"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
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
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
                /** @description The maximum number of items to return. */
                limit?: components["parameters"]["query-limit"];
                /** @description The `next_cursor` of the previous page. It is opaque, and valid only for the same list. */
                cursor?: components["parameters"]["query-cursor"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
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
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path: {
                /** @description The group's name, percent-encoded. */
                group: components["parameters"]["path-group-of-getGroup"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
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
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The group's name, percent-encoded. */
                group: components["parameters"]["path-group-of-putGroup"];
            };
            cookie?: never;
        };
        requestBody?: {
            content: {
                "application/json": components["schemas"]["PutGroup"];
            };
        };
        responses: {
            /** @description Success. */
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
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The group's name, percent-encoded. */
                group: components["parameters"]["path-group-of-deleteGroup"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success, with no body. */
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
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The group's name, percent-encoded. */
                group: components["parameters"]["path-group-of-ack"];
            };
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["Acknowledge"];
            };
        };
        responses: {
            /** @description Success, with no body. */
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
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
                /** @description The maximum number of items to return. */
                limit?: components["parameters"]["query-limit"];
                /** @description The `next_cursor` of the previous page. It is opaque, and valid only for the same list. */
                cursor?: components["parameters"]["query-cursor"];
            };
            header?: never;
            path: {
                /** @description The group's name, percent-encoded. */
                group: components["parameters"]["path-group-of-listDeadLetters"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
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
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The group's name, percent-encoded. */
                group: components["parameters"]["path-group-of-requeue"];
            };
            cookie?: never;
        };
        requestBody?: {
            content: {
                "application/json": components["schemas"]["Requeue"];
            };
        };
        responses: {
            /** @description Success. */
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
    extendDeliveries: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The group's name, percent-encoded. */
                group: components["parameters"]["path-group-of-extendDeliveries"];
            };
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["ExtendDeliveries"];
            };
        };
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Extended"];
                };
            };
        };
    };
    nack: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The group's name, percent-encoded. */
                group: components["parameters"]["path-group-of-nack"];
            };
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["Nack"];
            };
        };
        responses: {
            /** @description Success, with no body. */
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
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The group's name, percent-encoded. */
                group: components["parameters"]["path-group-of-nextDeliveries"];
            };
            cookie?: never;
        };
        requestBody?: {
            content: {
                "application/json": components["schemas"]["Next"];
            };
        };
        responses: {
            /** @description Success. */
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
    listDeletions: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
                /** @description The maximum number of items to return. */
                limit?: components["parameters"]["query-limit"];
                /** @description The `next_cursor` of the previous page. It is opaque, and valid only for the same list. */
                cursor?: components["parameters"]["query-cursor"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["DeletionList"];
                };
            };
        };
    };
    undelete: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The deletion's number, as `GET /v1/deletions` lists it. */
                deletion: components["parameters"]["path-deletion"];
            };
            cookie?: never;
        };
        requestBody?: {
            content: {
                "application/json": components["schemas"]["Undeletion"];
            };
        };
        responses: {
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    openGroupChat: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["DirectUsers"];
            };
        };
        responses: {
            /** @description Success. */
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
    openDirect: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
            /** @description Success. */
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
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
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
            /** @description Success. */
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
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
            /** @description Success. */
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
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
            /** @description Success, with no body. */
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
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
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
            /** @description Success. */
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
    listEmoji: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
                /** @description The maximum number of items to return. */
                limit?: components["parameters"]["query-limit"];
                /** @description The `next_cursor` of the previous page. It is opaque, and valid only for the same list. */
                cursor?: components["parameters"]["query-cursor"];
                /** @description Returns only the emoji with these names, without their colons. It cannot be combined with `limit` or `cursor`. */
                name?: components["parameters"]["query-name-of-listEmoji"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["EmojiList"];
                };
            };
        };
    };
    addEmoji: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The emoji's name without its colons, percent-encoded. */
                emoji: components["parameters"]["path-emoji"];
            };
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["NewEmoji"];
            };
        };
        responses: {
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    deleteEmoji: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The emoji's name without its colons, percent-encoded. */
                emoji: components["parameters"]["path-emoji"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    listErasureRequests: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
                /** @description The maximum number of items to return. */
                limit?: components["parameters"]["query-limit"];
                /** @description The `next_cursor` of the previous page. It is opaque, and valid only for the same list. */
                cursor?: components["parameters"]["query-cursor"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["ErasureRequestList"];
                };
            };
        };
    };
    declineErasureRequest: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
                /** @description The user's id from the list of requests. It is required if the account is already deleted. */
                id?: components["parameters"]["query-id-of-declineErasureRequest"];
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
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    approveErasureRequest: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
                /** @description The user's id from the list of requests. It is required if the account is already deleted. */
                id?: components["parameters"]["query-id-of-approveErasureRequest"];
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
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    listErasures: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
                /** @description The maximum number of items to return. */
                limit?: components["parameters"]["query-limit"];
                /** @description The `next_cursor` of the previous page. It is opaque, and valid only for the same list. */
                cursor?: components["parameters"]["query-cursor"];
                /** @description List only the erasure of the user with this id. */
                id?: components["parameters"]["query-id-of-listErasures"];
                /** @description List only the last erasure of a user who had this name. Use it instead of `id`. */
                user?: components["parameters"]["query-user"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["ErasureList"];
                };
            };
        };
    };
    uploadFile: {
        parameters: {
            query?: {
                /** @description The file name shown to readers: 1 to 255 bytes, without control characters, slashes or backslashes. It must not be `.` or `..`. */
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
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
                /** @description Scale a picture down to at most this many pixels wide. */
                width?: components["parameters"]["query-width"];
                /** @description Scale a picture down to at most this many pixels high. */
                height?: components["parameters"]["query-height"];
                /** @description The `link` value in a URL from `POST /v1/files/{file}/link`. It authorizes the download without a token. */
                link?: components["parameters"]["query-link"];
                /** @description With `seq`, a forward that shows the file. Its readers may read the file. */
                room?: components["parameters"]["query-room-of-getFile"];
                /** @description The seq of that forward. */
                seq?: components["parameters"]["query-seq"];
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
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "*/*": unknown;
                    "application/octet-stream": string;
                };
            };
            /** @description The requested range. */
            206: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "*/*": unknown;
                    "application/octet-stream": string;
                };
            };
        };
    };
    deleteFile: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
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
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    linkFile: {
        parameters: {
            query?: {
                /** @description With `seq`, a forward that shows the file. Its readers may read the file. */
                room?: components["parameters"]["query-room-of-linkFile"];
                /** @description The seq of that forward. */
                seq?: components["parameters"]["query-seq"];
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
            /** @description Success. */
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
    takeHandOver: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                /** @description The ticket from `POST /v1/me/hand-over`. */
                ticket: components["parameters"]["path-ticket"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["TakenHandOver"];
                };
            };
        };
    };
    listHooks: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
                /** @description The maximum number of items to return. */
                limit?: components["parameters"]["query-limit"];
                /** @description The `next_cursor` of the previous page. It is opaque, and valid only for the same list. */
                cursor?: components["parameters"]["query-cursor"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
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
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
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
            /** @description Success. */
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
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
            /** @description Success. */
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
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
            /** @description Success, with no body. */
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
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
                /** @description The maximum number of items to return. */
                limit?: components["parameters"]["query-limit"];
                /** @description The `next_cursor` of the previous page. It is opaque, and valid only for the same list. */
                cursor?: components["parameters"]["query-cursor"];
                /** @description List the deliveries in this state. A hook keeps only the last 100 that were `delivered`. */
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
            /** @description Success. */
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
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The hook's name, percent-encoded. */
                hook: components["parameters"]["path-hook"];
                /** @description The delivery's id, which is the position of its change. */
                id: components["parameters"]["path-id-of-retryHookDelivery"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    listInviteLinks: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["InviteLinkList"];
                };
            };
        };
    };
    createInviteLink: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["NewInviteLink"];
            };
        };
        responses: {
            /** @description Created. */
            201: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["CreatedInviteLink"];
                };
            };
        };
    };
    acceptInviteLink: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["InviteToken"];
            };
        };
        responses: {
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    mailInviteLink: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["InviteMail"];
            };
        };
        responses: {
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    previewInviteLink: {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["InviteToken"];
            };
        };
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["InvitePreview"];
                };
            };
        };
    };
    readRecipients: {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["RecipientText"];
            };
        };
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["RecipientList"];
                };
            };
        };
    };
    signUpWithLink: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["InviteSignUp"];
            };
        };
        responses: {
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    listWaitingPeople: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["WaitingPeople"];
                };
            };
        };
    };
    revokeInviteLink: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The link's number. */
                id: components["parameters"]["path-id-of-revokeInviteLink"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success, with no body. */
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
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
                /** @description The maximum number of items to return. */
                limit?: components["parameters"]["query-limit"];
                /** @description The `next_cursor` of the previous page. It is opaque, and valid only for the same list. */
                cursor?: components["parameters"]["query-cursor"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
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
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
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
            /** @description Success. */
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
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
            /** @description Success. */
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
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
                /** @description The fencing token that you got when you acquired the lock. Give either this or `force=true`. */
                token?: components["parameters"]["query-token"];
                /** @description If `true`, take the lock away from all holders. For admins and services. Requires `reason`. */
                force?: components["parameters"]["query-force"];
                /** @description Why the lock is taken away. The reason is reported to the holders. Only with `force=true`. */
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
            /** @description Success, with no body. */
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
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
            /** @description Success. */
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
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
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
            /** @description Success. */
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
    getMailSupport: {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["MailSupport"];
                };
            };
        };
    };
    requestPasswordReset: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["ResetRecipient"];
            };
        };
        responses: {
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    listRecentMails: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
                /** @description List only the mails in this state. */
                outcome?: components["parameters"]["query-outcome"];
                /** @description The maximum number of items to return. */
                limit?: components["parameters"]["query-limit"];
                /** @description The `next_cursor` of the previous page. It is opaque, and valid only for the same list. */
                cursor?: components["parameters"]["query-cursor"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["RecentMailList"];
                };
            };
        };
    };
    resumeMail: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    getMailServer: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["MailStatus"];
                };
            };
        };
    };
    putMailServer: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["NewMailServer"];
            };
        };
        responses: {
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    deleteMailServer: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    testMail: {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["MailRecipient"];
            };
        };
        responses: {
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    openUnsubscribe: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                /** @description The token from the unsubscribe link in a digest mail. */
                token: components["parameters"]["path-token"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: never;
    };
    unsubscribe: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The token from the unsubscribe link in a digest mail. */
                token: components["parameters"]["path-token"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    getMatrix: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["MatrixStatus"];
                };
            };
        };
    };
    enableMatrix: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["NewMatrix"];
            };
        };
        responses: {
            /** @description Accepted. The work continues in the background. */
            202: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    listMatrixApps: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
                /** @description The maximum number of items to return. */
                limit?: components["parameters"]["query-limit"];
                /** @description The `next_cursor` of the previous page. It is opaque, and valid only for the same list. */
                cursor?: components["parameters"]["query-cursor"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["MatrixAppList"];
                };
            };
        };
    };
    blockMatrixApp: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The app's address as the list shows it, such as `app.example`. */
                app: components["parameters"]["path-app-of-blockMatrixApp"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    unblockMatrixApp: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The app's address as the list shows it, such as `app.example`. */
                app: components["parameters"]["path-app-of-unblockMatrixApp"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    listAppServices: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["AppServiceList"];
                };
            };
        };
    };
    putAppService: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The `id` in the service's registration, percent-encoded. */
                service: components["parameters"]["path-service-of-putAppService"];
            };
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["NewAppService"];
            };
        };
        responses: {
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    deleteAppService: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The `id` in the service's registration, percent-encoded. */
                service: components["parameters"]["path-service-of-deleteAppService"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    getMe: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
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
    listAssistants: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["AssistantList"];
                };
            };
        };
    };
    disconnectAssistant: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The number of the connection. */
                assistant: components["parameters"]["path-assistant"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    listBlocked: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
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
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
            /** @description Success, with no body. */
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
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    confirmSession: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["Confirmation"];
            };
        };
        responses: {
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    beginConfirmation: {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["PasskeyOptions"];
                };
            };
        };
    };
    listData: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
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
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path: {
                /** @description The key of the value, percent-encoded. */
                name: components["parameters"]["path-name"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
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
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The key of the value, percent-encoded. */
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
            /** @description Success, with no body. */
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
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The key of the value, percent-encoded. */
                name: components["parameters"]["path-name"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success, with no body. */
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
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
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
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
            /** @description Success, with no body. */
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
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    getOwnEmail: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["OwnEmail"];
                };
            };
        };
    };
    changeEmail: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["MailRecipient"];
            };
        };
        responses: {
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    confirmEmail: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["MailToken"];
            };
        };
        responses: {
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    startDigests: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    stopDigests: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    getOwnErasure: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["OwnErasure"];
                };
            };
        };
    };
    eraseMe: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["ErasureAsked"];
                };
            };
        };
    };
    withdrawErasureRequest: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    leaveHandOver: {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["NewHandOver"];
            };
        };
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["HandOverTicket"];
                };
            };
        };
    };
    listInvitations: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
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
    listMentions: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
                /** @description The maximum number of items to return. */
                limit?: components["parameters"]["query-limit"];
                /** @description The `next_cursor` of the previous page. It is opaque, and valid only for the same list. */
                cursor?: components["parameters"]["query-cursor"];
                /** @description If `true`, list only what the caller has not read. */
                unread?: components["parameters"]["query-unread-of-listMentions"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["MentionList"];
                };
            };
        };
    };
    openNotes: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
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
    getNotifications: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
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
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    getNotificationPreferences: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["NotificationPreferences"];
                };
            };
        };
    };
    updateNotificationPreferences: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["NotificationPreferencesPatch"];
            };
        };
        responses: {
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    listPasskeys: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["PasskeyList"];
                };
            };
        };
    };
    beginPasskey: {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["PasskeyOptions"];
                };
            };
        };
    };
    addPasskey: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["NewPasskey"];
            };
        };
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["RecoveryCodes"];
                };
            };
        };
    };
    removePasskey: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The passkey's number. */
                id: components["parameters"]["path-id"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    changePassword: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["PasswordChange"];
            };
        };
        responses: {
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    replaceRecoveryCodes: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["RecoveryCodes"];
                };
            };
        };
    };
    listReminders: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["ReminderList"];
                };
            };
        };
    };
    putReminder: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description A name that the caller chooses, such as a UUID. Scheduled messages have the same names. */
                name: components["parameters"]["path-name-of-putReminder"];
            };
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["NewReminder"];
            };
        };
        responses: {
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    cancelReminder: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description A name that the caller chooses, such as a UUID. Scheduled messages have the same names. */
                name: components["parameters"]["path-name-of-cancelReminder"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    listScheduled: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["ScheduledList"];
                };
            };
        };
    };
    putScheduled: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description A name that the caller chooses, such as a UUID. It becomes the message's `client_id`. */
                name: components["parameters"]["path-name-of-putScheduled"];
            };
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["NewScheduled"];
            };
        };
        responses: {
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    cancelScheduled: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description A name that the caller chooses, such as a UUID. It becomes the message's `client_id`. */
                name: components["parameters"]["path-name-of-cancelScheduled"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    listFollowedThreads: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
                /** @description The maximum number of items to return. */
                limit?: components["parameters"]["query-limit"];
                /** @description The `next_cursor` of the previous page. It is opaque, and valid only for the same list. */
                cursor?: components["parameters"]["query-cursor"];
                /** @description If `true`, list only what the caller has not read. */
                unread?: components["parameters"]["query-unread-of-listFollowedThreads"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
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
    putTotp: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["NewTotp"];
            };
        };
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["RecoveryCodes"];
                };
            };
        };
    };
    removeTotp: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    beginTotp: {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["TotpSetup"];
                };
            };
        };
    };
    listNodes: {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["NodeList"];
                };
            };
        };
    };
    getOverview: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
                /** @description The maximum number of items to return. */
                limit?: components["parameters"]["query-limit"];
                /** @description The `next_cursor` of the previous page. It is opaque, and valid only for the same list. */
                cursor?: components["parameters"]["query-cursor"];
                /** @description Only this room. It cannot be combined with `attribute`. */
                room?: components["parameters"]["query-room-of-getOverview"];
                /** @description `KEY:VALUE`: only rooms whose top-level attribute `KEY` is this string, number or boolean. Invitations are left out. Continue while there is a `next_cursor`, even if a page is not full. */
                attribute?: components["parameters"]["query-attribute-of-getOverview"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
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
    getPicture: {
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
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "*/*": unknown;
                    "application/octet-stream": string;
                };
            };
            /** @description The requested range. */
            206: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "*/*": unknown;
                    "application/octet-stream": string;
                };
            };
        };
    };
    getPolicy: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Policy"];
                };
            };
        };
    };
    updatePolicy: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        /** @description The body is a JSON merge patch (RFC 7396): omitted fields are kept, null removes a value or restores its default, and attributes merge recursively. */
        requestBody: {
            content: {
                "application/json": components["schemas"]["PolicyPatch"];
                "application/merge-patch+json": components["schemas"]["PolicyPatch"];
            };
        };
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Policy"];
                };
            };
        };
    };
    getPolicyAdvice: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["PolicyAdvice"];
                };
            };
        };
    };
    changePolicyAdvice: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["DismissalPatch"];
            };
        };
        responses: {
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    listPolicyDependents: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
                /** @description The maximum number of items to return. */
                limit?: components["parameters"]["query-limit"];
                /** @description The `next_cursor` of the previous page. It is opaque, and valid only for the same list. */
                cursor?: components["parameters"]["query-cursor"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["DependentList"];
                };
            };
        };
    };
    getInvitePolicy: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["InvitePolicy"];
                };
            };
        };
    };
    setInvitePolicy: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["NewInvitePolicy"];
            };
        };
        responses: {
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    takeOverFromFormerAdmins: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    getPresence: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
                /** @description A user name to look up. May be repeated. Unknown users are left out, and the response has only one page. */
                name?: components["parameters"]["query-name"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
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
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    getPreviewSettings: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["PreviewSettings"];
                };
            };
        };
    };
    setPreviewSettings: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["NewPreviewSettings"];
            };
        };
        responses: {
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    listPushApps: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["PushAppList"];
                };
            };
        };
    };
    putPushApp: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The app's name, percent-encoded. */
                app: components["parameters"]["path-app"];
            };
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["NewPushApp"];
            };
        };
        responses: {
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    deletePushApp: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The app's name, percent-encoded. */
                app: components["parameters"]["path-app"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    testPushApp: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                /** @description The app's name, percent-encoded. */
                app: components["parameters"]["path-app"];
            };
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["PushTest"];
            };
        };
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["PushTestResult"];
                };
            };
        };
    };
    getPushKey: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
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
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
            /** @description Success, with no body. */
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
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
                /** @description Only the keys that begin with this prefix. */
                prefix?: components["parameters"]["query-prefix"];
                /** @description The maximum number of items to return. */
                limit?: components["parameters"]["query-limit"];
                /** @description The `next_cursor` of the previous page. It is opaque, and valid only for the same list. */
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
            /** @description Success. */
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
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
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
            /** @description Success. */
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
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
            /** @description Success. */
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
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    getRemoval: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path: {
                /** @description The user's id. */
                user_id: components["parameters"]["path-user_id"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Removal"];
                };
            };
        };
    };
    listReports: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
                /** @description The maximum number of items to return. */
                limit?: components["parameters"]["query-limit"];
                /** @description The `next_cursor` of the previous page. It is opaque, and valid only for the same list. */
                cursor?: components["parameters"]["query-cursor"];
                /** @description If `true`, also list the reports about rooms and users, in `subject_reports`. `limit` counts both kinds. */
                all?: components["parameters"]["query-all-of-listReports"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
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
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
            /** @description Success, with no body. */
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
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
                /** @description The maximum number of items to return. */
                limit?: components["parameters"]["query-limit"];
                /** @description The `next_cursor` of the previous page. It is opaque, and valid only for the same list. */
                cursor?: components["parameters"]["query-cursor"];
                /** @description If `true`, list all rooms, not only the caller's. For admins. */
                all?: components["parameters"]["query-all"];
                /** @description If `true`, list the rooms that anybody may join, without unlisted ones. This cannot be combined with `all=true` or `attribute`. */
                public?: components["parameters"]["query-public"];
                /** @description The words to search for. Each must be the beginning of a word in the room's name or title. Case and accents are ignored. With `public=true`, any part of the name or title matches too. Continue while there is a `next_cursor`, even if a page is not full. */
                q?: components["parameters"]["query-q-of-listRooms"];
                /** @description `KEY:VALUE`: only rooms whose top-level attribute `KEY` is this string, number or boolean. If the caller is an admin, all rooms are searched, unless `all=false` is given. Continue while there is a `next_cursor`, even if a page is not full. */
                attribute?: components["parameters"]["query-attribute"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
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
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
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
            /** @description Success. */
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
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
            /** @description Success, with no body. */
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
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The room's name, percent-encoded. */
                room: components["parameters"]["path-room"];
            };
            cookie?: never;
        };
        /** @description The body is a JSON merge patch (RFC 7396): omitted fields are kept, null removes a value or restores its default, and attributes merge recursively. */
        requestBody: {
            content: {
                "application/json": components["schemas"]["RoomPatch"];
                "application/merge-patch+json": components["schemas"]["RoomPatch"];
            };
        };
        responses: {
            /** @description Success. */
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
    listRoomAccess: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
                /** @description The maximum number of items to return. */
                limit?: components["parameters"]["query-limit"];
                /** @description The `next_cursor` of the previous page. It is opaque, and valid only for the same list. */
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
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["RoomAccessList"];
                };
            };
        };
    };
    allowRoomAccess: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The room's name, percent-encoded. */
                room: components["parameters"]["path-room"];
                /** @description Must be `login`. No other entry can come back. */
                entry: components["parameters"]["path-entry-of-allowRoomAccess"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    endRoomAccess: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The room's name, percent-encoded. */
                room: components["parameters"]["path-room"];
                /** @description The entry's `id`. */
                entry: components["parameters"]["path-entry"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    archiveRoom: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    unarchiveRoom: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    listBans: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
                /** @description The maximum number of items to return. */
                limit?: components["parameters"]["query-limit"];
                /** @description The `next_cursor` of the previous page. It is opaque, and valid only for the same list. */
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
            /** @description Success. */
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
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
            /** @description Success, with no body. */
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
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    startCall: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
                "application/json": components["schemas"]["NewCall"];
            };
        };
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Call"];
                };
            };
        };
    };
    getCall: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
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
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Call"];
                };
            };
        };
    };
    declineCall: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    joinCall: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
                "application/json": components["schemas"]["CallPeer"];
            };
        };
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Call"];
                };
            };
        };
    };
    leaveCall: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
                "application/json": components["schemas"]["CallPeer"];
            };
        };
        responses: {
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    renewCall: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
                "application/json": components["schemas"]["CallPeer"];
            };
        };
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Call"];
                };
            };
        };
    };
    forwardMessage: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
                "application/json": components["schemas"]["NewForward"];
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
    listIncoming: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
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
            /** @description Success. */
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
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
            /** @description Success, with no body. */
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
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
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
            /** @description Success. */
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
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
            /** @description Success, with no body. */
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
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
            /** @description Success, with no body. */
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
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
                /** @description The maximum number of items to return. */
                limit?: components["parameters"]["query-limit"];
                /** @description The `next_cursor` of the previous page. It is opaque, and valid only for the same list. */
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
            /** @description Success. */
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
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
            /** @description Success. */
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
            /** @description The user is invited, and becomes a member by accepting. */
            202: {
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
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    lookUpMentions: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
                /** @description The name of a member or of a group of users, or `here` for the members who are online. May be repeated. Letter case is ignored. In a room with more than 10,000 members, `here` does not work, and a member's name must have the right letter case. */
                name?: components["parameters"]["query-name-of-lookUpMentions"];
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
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["MentionLookup"];
                };
            };
        };
    };
    listMessages: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
                /** @description The maximum number of items to return. */
                limit?: components["parameters"]["query-limit"];
                /** @description Return the messages after this seq. */
                after?: components["parameters"]["query-after"];
                /** @description Return the messages before this seq. */
                before?: components["parameters"]["query-before"];
                /** @description Return a page with this seq in the middle. */
                around?: components["parameters"]["query-around"];
                /** @description Start at the first message that was sent at or after this time. */
                at?: components["parameters"]["query-at"];
                /** @description Extra fields. `reactions` adds each message's `reactions`, as `GET /v1/rooms/{room}/messages/{seq}/reactions` returns them. `replies` adds `replies` (a count) and `last_reply` (a seq) to each message that has a thread. */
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
            /** @description Success. */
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
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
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
            /** @description Success. */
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
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
            /** @description Success, with no body. */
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
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
        /** @description The body is a JSON merge patch (RFC 7396): omitted fields are kept, null removes a value or restores its default, and attributes merge recursively. */
        requestBody: {
            content: {
                "application/json": components["schemas"]["MessageEdit"];
                "application/merge-patch+json": components["schemas"]["MessageEdit"];
            };
        };
        responses: {
            /** @description Success. */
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
    append: {
        parameters: {
            query?: never;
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
                "application/json": components["schemas"]["Append"];
            };
        };
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Appended"];
                };
            };
        };
    };
    getMessageConcern: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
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
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["MessageConcern"];
                };
            };
        };
    };
    getForwarded: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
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
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Forwarded"];
                };
            };
        };
    };
    pinMessage: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
            /** @description Success, with no body. */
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
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    pressButton: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
                "application/json": components["schemas"]["NewPress"];
            };
        };
        responses: {
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    listLinkPreviews: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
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
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["LinkPreviewList"];
                };
            };
        };
    };
    removeLinkPreviews: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
            /** @description Success, with no body. */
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
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
                /** @description The maximum number of items to return. */
                limit?: components["parameters"]["query-limit"];
                /** @description The `next_cursor` of the previous page. It is opaque, and valid only for the same list. */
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
            /** @description Success. */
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
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The room's name, percent-encoded. */
                room: components["parameters"]["path-room"];
                /** @description The message's number in its room. */
                seq: components["parameters"]["path-seq"];
                /** @description An emoji or a short word, percent-encoded. */
                key: components["parameters"]["path-key-of-react"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success, with no body. */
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
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
                /** @description The user whose reaction is removed, instead of the caller's. */
                user?: components["parameters"]["query-user-of-unreact"];
                /** @description Like `user`, but by id, which also works for a deleted user. Give at most one of the two. */
                user_id?: components["parameters"]["query-user_id"];
            };
            header?: never;
            path: {
                /** @description The room's name, percent-encoded. */
                room: components["parameters"]["path-room"];
                /** @description The message's number in its room. */
                seq: components["parameters"]["path-seq"];
                /** @description An emoji or a short word, percent-encoded. */
                key: components["parameters"]["path-key-of-unreact"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success, with no body. */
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
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
            /** @description Accepted. The work continues in the background. */
            202: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    restoreForward: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
                "application/json": components["schemas"]["RestoredForward"];
            };
        };
        responses: {
            /** @description Success, with no body. */
            204: {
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
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
                /** @description The maximum number of items to return. */
                limit?: components["parameters"]["query-limit"];
                /** @description The `next_cursor` of the previous page. It is opaque, and valid only for the same list. */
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
            /** @description Success. */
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
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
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
            /** @description Success. */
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
    stopStreaming: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    putRoomLevel: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
                "application/json": components["schemas"]["RoomLevel"];
            };
        };
        responses: {
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    listPins: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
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
            /** @description Success. */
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
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
                /** @description The maximum number of items to return. */
                limit?: components["parameters"]["query-limit"];
                /** @description The `next_cursor` of the previous page. It is opaque, and valid only for the same list. */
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
            /** @description Success. */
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
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
            /** @description Success, with no body. */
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
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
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
            /** @description Success. */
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
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
            /** @description Accepted. The work continues in the background. */
            202: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    listRoomReports: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
                /** @description The maximum number of items to return. */
                limit?: components["parameters"]["query-limit"];
                /** @description The `next_cursor` of the previous page. It is opaque, and valid only for the same list. */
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
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["RoomReportList"];
                };
            };
        };
    };
    dismissReport: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The room's name, percent-encoded. */
                room: components["parameters"]["path-room"];
                /** @description The number of the report. */
                report: components["parameters"]["path-report"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success, with no body. */
            204: {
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
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    sendSignal: {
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
                "application/json": components["schemas"]["NewSignal"];
            };
        };
        responses: {
            /** @description Success, with no body. */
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
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
                /** @description Return the messages after this seq. */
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
            /** @description Success. */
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
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
                /** @description The maximum number of items to return. */
                limit?: components["parameters"]["query-limit"];
                /** @description The `next_cursor` of the previous page. It is opaque, and valid only for the same list. */
                cursor?: components["parameters"]["query-cursor"];
                /** @description If `true`, list only followed threads with unread replies, and threads with an unread mention of the caller. */
                unread?: components["parameters"]["query-unread"];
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
            /** @description Success. */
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
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
                /** @description The maximum number of items to return. */
                limit?: components["parameters"]["query-limit"];
                /** @description The `next_cursor` of the previous page. It is opaque, and valid only for the same list. */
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
            /** @description Success. */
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
    followThread: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    unfollowThread: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    readThread: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
            /** @description Success, with no body. */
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
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    markUnread: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
                "application/json": components["schemas"]["UnreadMark"];
            };
        };
        responses: {
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    unmarkUnread: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
            /** @description Success, with no body. */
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
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
                /** @description Words that a message must all contain, in its text or in the names of its files. Case and accents are ignored. Put a phrase in double quotes. `tea*` finds words that begin with `tea`. `q` may be empty if `sender`, `before`, `after`, `has_file` or `attribute` is given. */
                q: components["parameters"]["query-q-of-search"];
                /** @description Search only this room. It can be any room that the caller may read. */
                room?: components["parameters"]["query-room-of-search"];
                /** @description Without `room`, also search the public rooms that the caller may read and has not joined. */
                public?: components["parameters"]["query-public-of-search"];
                /** @description Only messages sent by this user. */
                sender?: components["parameters"]["query-sender"];
                /** @description Only messages sent before this time. */
                before?: components["parameters"]["query-before-of-search"];
                /** @description Only messages sent at this time or later. */
                after?: components["parameters"]["query-after-of-search"];
                /** @description Only messages with a file that was not deleted. */
                has_file?: components["parameters"]["query-has_file"];
                /** @description `KEY:VALUE`: only messages whose top-level attribute `KEY` is this string, number or boolean. */
                attribute?: components["parameters"]["query-attribute-of-search"];
                /** @description The order of the results. `best` prefers short messages and messages that contain the words often. Without words, the order is always `newest`. */
                order?: components["parameters"]["query-order"];
                /** @description Also find the inflected forms of each word without quotes, such as `servers` for `server`. The order `best` puts the messages with the exact words first. */
                forms?: components["parameters"]["query-forms"];
                /** @description The languages whose forms `forms` finds for words in Latin letters, as codes of ISO 639. The default is all that have a stemmer. Other languages are ignored. */
                language?: components["parameters"]["query-language"];
                /** @description Read `from:`, `in:`, `has:`, `before:`, `after:` and `on:` in `q` as filters. `from:` and `in:` replace `sender` and `room`. A wrong one gives 422, with a `detail` for the person who typed it, and the same as fields in `search`. */
                operators?: components["parameters"]["query-operators"];
                /** @description The IANA time zone of the days in `before:`, `after:` and `on:`, such as `Europe/Berlin`. */
                time_zone?: components["parameters"]["query-time_zone"];
                /** @description The maximum number of items to return. */
                limit?: components["parameters"]["query-limit"];
                /** @description The `next_cursor` of the previous page. It is opaque, and valid only for the same list. */
                cursor?: components["parameters"]["query-cursor"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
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
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
                /** @description The maximum number of items to return. */
                limit?: components["parameters"]["query-limit"];
                /** @description The `next_cursor` of the previous page. It is opaque, and valid only for the same list. */
                cursor?: components["parameters"]["query-cursor"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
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
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
                /** @description If `true`, leave out the instances that are `critical`. */
                healthy?: components["parameters"]["query-healthy"];
                /** @description The `position` of an earlier response. If the service has not changed since that response, the request waits up to `wait_ms` for a change. */
                position?: components["parameters"]["query-position-of-getService"];
                /** @description How many milliseconds to wait if there is nothing to return yet. */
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
            /** @description Success. */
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
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
            /** @description Success. */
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
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
            /** @description Success, with no body. */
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
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
                /** @description The user who owns the sessions. Defaults to the caller. Only admins and root may name another user. */
                user?: components["parameters"]["query-user-of-listSessions"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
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
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    beginPasskeySignIn: {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: {
            content: {
                "application/json": components["schemas"]["PasskeyStart"];
            };
        };
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["PasskeyOptions"];
                };
            };
        };
    };
    signInWithPasskey: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["PasskeySession"];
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
    endSession: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
                /** @description The user who owns the sessions. Defaults to the caller. Only admins and root may name another user. */
                user?: components["parameters"]["query-user-of-endSession"];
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
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    getClusterSettings: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["ClusterSettings"];
                };
            };
        };
    };
    changeClusterSettings: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["SettingChanges"];
            };
        };
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["ClusterSettings"];
                };
            };
        };
    };
    adoptClusterSettings: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["AdoptedSettings"];
                };
            };
        };
    };
    testSignIn: {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["SignInTest"];
            };
        };
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["TestedSignIn"];
                };
            };
        };
    };
    listSignInMethods: {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["SignInMethods"];
                };
            };
        };
    };
    beginSignIn: {
        parameters: {
            query?: {
                /** @description The page to which the browser returns after the sign-in. Its origin must be a node, `--public-url` or a `--cors-origin`. Defaults to the cluster's own page. With the fragment `#matrix_app`, a Matrix app that the user approves in the new session is renewed at the issuer. */
                return_to?: components["parameters"]["query-return_to"];
                /** @description The base64url-encoded SHA-256 of a random secret that the client keeps. To exchange the sign-in's ticket for a session, the client must then send that secret as `verifier` to `POST /v1/sessions`. */
                challenge?: components["parameters"]["query-challenge"];
            };
            header?: never;
            path: {
                /** @description The issuer's name, as `GET /v1/sign-in` lists it. */
                issuer: components["parameters"]["path-issuer"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: never;
    };
    finishSignIn: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                /** @description The issuer's name, as `GET /v1/sign-in` lists it. */
                issuer: components["parameters"]["path-issuer"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: never;
    };
    logOutByIssuer: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                /** @description The issuer's name, as `GET /v1/sign-in` lists it. */
                issuer: components["parameters"]["path-issuer"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": Record<string, never>;
                };
            };
        };
    };
    streamAll: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
                /** @description Return the events after this position. By default, only new events are returned. */
                position?: components["parameters"]["query-position"];
                /** @description Also deliver the `presence` events of these users (at most 500). */
                presence?: components["parameters"]["query-presence"];
                /** @description Extra events to deliver. `deltas` adds the text of streaming messages as it is written. `signals` adds the short-lived data that members send with `POST /v1/rooms/{room}/signals`. */
                with?: components["parameters"]["query-with-of-streamAll"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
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
    listSuspensions: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
                /** @description The maximum number of items to return. */
                limit?: components["parameters"]["query-limit"];
                /** @description The `next_cursor` of the previous page. It is opaque, and valid only for the same list. */
                cursor?: components["parameters"]["query-cursor"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["SuspensionList"];
                };
            };
        };
    };
    sync: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
                /** @description Return the events after this position. By default, only new events are returned. */
                position?: components["parameters"]["query-position"];
                /** @description How many milliseconds to wait if there is nothing to return yet. */
                wait_ms?: components["parameters"]["query-wait_ms"];
                /** @description Also deliver the `presence` events of these users (at most 500). */
                presence?: components["parameters"]["query-presence"];
                /** @description Extra events to deliver. `deltas` adds the text of streaming messages as it is written. `signals` adds the short-lived data that members send with `POST /v1/rooms/{room}/signals`. */
                with?: components["parameters"]["query-with-of-sync"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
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
    getTeam: {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Team"];
                };
            };
        };
    };
    updateTeam: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        /** @description The body is a JSON merge patch (RFC 7396): omitted fields are kept, null removes a value or restores its default, and attributes merge recursively. */
        requestBody: {
            content: {
                "application/json": components["schemas"]["TeamPatch"];
                "application/merge-patch+json": components["schemas"]["TeamPatch"];
            };
        };
        responses: {
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    transact: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
            /** @description Success. */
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
    getUndo: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Undo"];
                };
            };
        };
    };
    setUndo: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["NewUndo"];
            };
        };
        responses: {
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    getUnread: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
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
    listUserGroups: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["UserGroupList"];
                };
            };
        };
    };
    putUserGroup: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The group's name, percent-encoded. The letters A to Z are converted to lower case. */
                group: components["parameters"]["path-group"];
            };
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": components["schemas"]["NewUserGroup"];
            };
        };
        responses: {
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    deleteUserGroup: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The group's name, percent-encoded. The letters A to Z are converted to lower case. */
                group: components["parameters"]["path-group"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    listUsers: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
                /** @description The maximum number of items to return. */
                limit?: components["parameters"]["query-limit"];
                /** @description The `next_cursor` of the previous page. It is opaque, and valid only for the same list. */
                cursor?: components["parameters"]["query-cursor"];
                /** @description A user name to look up. May be repeated. Unknown users are left out, and the response has only one page. */
                name?: components["parameters"]["query-name"];
                /** @description A user id to look up. Works like `name`, and can be combined with it. */
                id?: components["parameters"]["query-id"];
                /** @description The words to search for. Each must be the beginning of a word in the user's name or display name. Case and accents are ignored, and the best matches come first. */
                q?: components["parameters"]["query-q"];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success. */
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
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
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
            /** @description Success. */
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
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
                /** @description If `true`, also erase the user's content and name. docs/api/erasure.md lists what stays. For admins. The response is 202, and `GET /v1/erasures` shows the progress. */
                erase?: components["parameters"]["query-erase"];
                /** @description The user's id. It requires `erase=true`, and allows erasing a user whose account is already deleted. */
                id?: components["parameters"]["query-id-of-deleteUser"];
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
            /** @description Accepted. The work continues in the background. */
            202: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
            /** @description Success, with no body. */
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
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The user's name, percent-encoded. */
                user: components["parameters"]["path-user"];
            };
            cookie?: never;
        };
        /** @description The body is a JSON merge patch (RFC 7396): omitted fields are kept, null removes a value or restores its default, and attributes merge recursively. */
        requestBody: {
            content: {
                "application/json": components["schemas"]["UserPatch"];
                "application/merge-patch+json": components["schemas"]["UserPatch"];
            };
        };
        responses: {
            /** @description Success. */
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
    listAccess: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
                /** @description The maximum number of items to return. */
                limit?: components["parameters"]["query-limit"];
                /** @description The `next_cursor` of the previous page. It is opaque, and valid only for the same list. */
                cursor?: components["parameters"]["query-cursor"];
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
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["AccessList"];
                };
            };
        };
    };
    endAllAccess: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["EndedAccess"];
                };
            };
        };
    };
    endAccess: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
            };
            header?: never;
            path: {
                /** @description The user's name, percent-encoded. */
                user: components["parameters"]["path-user"];
                /** @description The entry's `id`. */
                entry: components["parameters"]["path-entry"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    listDependents: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
                level?: components["parameters"]["query-level"];
                /** @description The maximum number of items to return. */
                limit?: components["parameters"]["query-limit"];
                /** @description The `next_cursor` of the previous page. It is opaque, and valid only for the same list. */
                cursor?: components["parameters"]["query-cursor"];
                /** @description What you are about to do. `demotion` also stands for a plain deletion and an erasure. `takeover` is like `demotion`, but lists passwords, identities and roles under every policy. */
                step?: components["parameters"]["query-step"];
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
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["DependentList"];
                };
            };
        };
    };
    getUserEmail: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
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
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["OwnEmail"];
                };
            };
        };
    };
    exportUser: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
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
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/octet-stream": string;
                    "application/zip": unknown;
                };
            };
        };
    };
    getFactors: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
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
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Factors"];
                };
            };
        };
    };
    removeFactors: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    listIdentities: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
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
            /** @description Success. */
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
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
            /** @description Success, with no body. */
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
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
                /** @description The `iss` claim of the identity's JWTs. */
                issuer: components["parameters"]["query-issuer"];
                /** @description The `sub` claim of the identity's JWTs. */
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
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    markImported: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
                "application/json": components["schemas"]["ImportMark"];
            };
        };
        responses: {
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    listKeys: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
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
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["KeyList"];
                };
            };
        };
    };
    createKey: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
                "application/json": components["schemas"]["NewKey"];
            };
        };
        responses: {
            /** @description Created. */
            201: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["CreatedKey"];
                };
            };
        };
    };
    revokeKey: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
                redirect?: components["parameters"]["query-redirect"];
                /** @description If `true`, also end the hooks, invite links, keys, sessions and scheduled messages that were made with the key. Under the policy's `strict_grants` they always end. */
                end_grants?: components["parameters"]["query-end_grants"];
            };
            header?: never;
            path: {
                /** @description The user's name, percent-encoded. */
                user: components["parameters"]["path-user"];
                /** @description The key's number. */
                key: components["parameters"]["path-key"];
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Success, with no body. */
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
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
            /** @description Success, with no body. */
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
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
    removeUser: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
                "application/json": components["schemas"]["NewRemoval"];
            };
        };
        responses: {
            /** @description Success. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Removal"];
                };
            };
        };
    };
    openSession: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
    suspendUser: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
                "application/json": components["schemas"]["NewSuspension"];
            };
        };
        responses: {
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    liftSuspension: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    takeOver: {
        parameters: {
            query?: {
                /** @description If true, a follower responds with 307 and the leader's URL instead of forwarding the request. */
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
            /** @description Success, with no body. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    openSocket: {
        parameters: {
            query?: {
                /** @description `linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`. */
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
