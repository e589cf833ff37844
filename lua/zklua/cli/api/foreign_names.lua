--- What the methods of ZooKeeper's Java client, Curator, kazoo and other libraries are called in zklua.
---
--- A row has their names, in lower case and without underscores, and then ours in order of preference. One of ours
--- applies if the object has it, and one with a variable, such as "held:release", only to the classes in `on`.
--- Names that differ from ours only in case, underscores or a prefix such as `get` need no row.
---@type { [1]: string, [2]: string, on: string|nil }[]
return {
  -- Sessions
  { "start client newclient kazooclient zookeeper new init open", "connect" },
  { "start connect blockuntilconnected restart", "zk.connect", on = "Client" },
  { "stop disconnect shutdown destroy quit", "close cancel" },
  { "addauthinfo authenticate auth login", "add_auth" },
  { "sessionid sessionpasswd sessiontimeout clientid", "session" },
  { "connected alive clientstate", "state" },
  { "addlistener connectionstatelistenable listenable subscribe register", "on changes each" },
  { "usingnamespace namespace chroot", "at" },
  { "reconfigure", "reconfig" },

  -- Nodes
  { "data read", "get" },
  { "setdata write put", "set publish" },
  { "checkexists stat has", "exists" },
  { "children2 ls list", "children" },
  { "allchildrennumber", "count" },
  { "ensurepath makepath mkdir mkdirs createcontainers", "ensure" },
  { "remove deleteall rm rmr", "delete" },
  { "create2", "create" },
  { "multi intransaction transactionop", "transaction" },
  { "foroperations execute exec submit", "commit" },
  { "compareandset cas", "update set" },
  { "trysetcount setcount forceset", "set" },

  -- Watches and caches
  { "addwatch watchers persistentwatcher", "watch" },
  { "removewatches removeallwatches", "unwatch close" },
  { "datawatch nodecache sharedvalue", "live" },
  { "childrenwatch treecache curatorcache pathchildrencache", "cache" },
  { "currentdata", "get" },
  { "currentchildren", "children" },

  -- Constructors of recipes
  { "mutex interprocessmutex", "lock" },
  { "readlock writelock readwritelock interprocessreadwritelock", "rwlock" },
  { "interprocesssemaphorev2 interprocesssemaphoremutex", "semaphore" },
  { "interprocessmultilock", "multilock" },
  { "leaderlatch leaderselector", "election" },
  { "lockingqueue distributedqueue simpledistributedqueue", "queue" },
  { "doublebarrier distributeddoublebarrier", "barrier" },
  { "distributedbarrier", "gate" },
  { "party shallowparty groupmember", "group" },
  { "sharedcount distributedatomiclong distributedatomicinteger", "counter" },
  { "setpartitioner", "partition" },
  { "persistentnode", "member" },
  { "servicediscovery", "discovery" },
  { "testingserver", "server" },

  -- Locks and elections
  { "lock", "acquire" },
  { "trylock tryacquire", "try" },
  { "unlock close returnlease relinquish resign", "release" },
  { "unlock release close returnlease returnall", "held:release", on = "Lock Semaphore Multilock RWLock Client" },
  { "acquired acquiredinthisprocess ownedbycurrentthread locked held hasleadership leader", "valid" },
  { "acquired acquiredinthisprocess ownedbycurrentthread locked held", "held:valid", on = "Lock Semaphore Multilock" },
  { "acquire lock", "rwlock:read rwlock:write", on = "RWLock" },
  { "readlock", "read" },
  { "writelock", "write" },
  { "participantnodes participants leaseholders contenders", "contenders candidates" },
  { "attemptrevoke", "revoke" },
  { "run start autorequeue requeue", "campaign" },
  { "await", "latch wait" },
  { "cancel close interruptleadership", "resign" },
  { "hasleadership", "held:valid", on = "Election" },

  -- Queues, barriers, counters and groups
  { "offer push add enqueue send", "put" },
  { "putmulti", "put_all" },
  { "get poll pop remove dequeue receive", "take" },
  { "element", "peek" },
  { "len length count", "size" },
  { "consume ack", "done" },
  { "consume ack", "item:done", on = "Queue" },
  { "release", "item:release", on = "Queue" },
  { "nack requeue", "release" },
  { "waitonbarrier join", "wait" },
  { "setbarrier create", "gate:close", on = "Gate" },
  { "removebarrier remove", "open" },
  { "increment decrement subtract", "add" },
  { "value count", "get" },
  { "currentmembers", "members" },
  { "leave", "member:close", on = "MemberGroup" },
  { "leave unregister deregister", "close" },

  -- Service discovery
  { "registerservice", "register" },
  { "unregisterservice unregister deregister", "member:close", on = "Discovery" },
  { "queryforinstances allinstances", "instances" },
  { "queryfornames", "services" },
  { "instance", "pick" },
  { "noteerror", "fail" },
  { "noteerror", "instance:fail", on = "Discovery" },
}
