/* A holder's lease on an Apache ZooKeeper ensemble, in steps of 0.25 s, with the default tickTime and syncLimit.
 * When a proof (a write) succeeds, work may run until T after the sending of a request that was answered at least L
 * before the proof was sent. A handshake counts without L, and creating the session needs no proof.
 * The lease is the latest of these grants, so it is enough to follow one of them, chosen freely.
 * Assumes that clocks run at one rate, and that every member grants the same timeout.
 * apache_lease_spec.lua sets these with -D:
 *   T, L                the session timeout, and the rule's delay; with L = 0, a proof counts from its own sending
 *   MIN_HOPS, MAX_HOPS  the client's members: 0 is the leader, 1 a follower or observer, 2 behind an ObserverMaster
 *   CUT_LEARNER, CUT_LEADER  whether a learner may lose its leader, and a leader its quorum
 *   HEALS               whether the last partition may heal, in both directions at once, with its connections open
 *   PING_DELAY          the longest time that the leader's ping takes on a working link
 *   PING_PAUSE          the longest time that the leader delays a ping while it still commits
 *   GAP                 if GAP > 0, the client sends at least this often, and a partitioned leader stops at syncLimit;
 *                       otherwise both may take any time
 *   TOLERANCE           the time by which work may outlast the session
 *   SYNC                the proof is a sync, which needs no quorum
 *   LOCAL_HANDSHAKE     a seeded bug: a handshake does not touch the session at the leader */
#define HALF_TICK 4
#define PING_PERIOD (HALF_TICK + PING_PAUSE)
#define SYNC_LIMIT (10 * HALF_TICK)

#define OFF (-1)
#define COUNT_DOWN(left) left = (left > 0 -> left - 1 : left)

mtype = { NONE, CHOSEN, SENT, ACCEPTED, COMMITTED, GRANTED };
mtype grant = GRANTED;                 /* the progress of the chosen request and its proof */
bool linked = true, has_quorum = true; /* the member reaches its leader; that leader reaches a quorum */
bool replaced, healed;                 /* a newer leader exists; the last partition is over */
bool at_observer, at_learner, report;  /* a touch is behind an ObserverMaster, at a learner, in its answer to a ping */
byte hops;
short session = T, lease = T;          /* time left: at the newest leader, and of T from the chosen request */
short too_recent;                      /* time left of L from the chosen request */
short ping_due, relay_due;             /* time until the next ping of the leader, and of the ObserverMaster */
short ping = OFF;                      /* time left for the oldest ping in transit */
short idle, cut;                       /* time since the client's last request, and since the leader's partition */

#define PINGS_DUE (hops > 0 && ping_due == 0 || hops == 2 && relay_due == 0 || linked && ping == 0 || healed && report)

/* Expiry is final even without a quorum, because the next leader may commit the old one's proposal. */
inline touch_at_leader() { session = (session > 0 && !replaced -> T : session) }
inline choose(delay) { grant = CHOSEN; lease = T; too_recent = delay }

/* A member touches the session before it answers. An immediate answer gives the longest and earliest grant. */
inline request() {
  idle = 0;
  if
  :: hops == 0 -> touch_at_leader()
  :: hops == 1 -> at_learner = true
  :: hops == 2 -> at_observer = true
  fi
}

/* The former member's touches are lost, and so is a proof in flight. */
inline connect() {
  select(hops : MIN_HOPS .. MAX_HOPS);
  ping_due = (hops > 0 -> PING_PERIOD : 0); relay_due = (hops == 2 -> HALF_TICK : 0);
  linked = true; at_observer = false; at_learner = false; report = false; ping = OFF; idle = 0;
  grant = (grant == NONE || grant == GRANTED -> grant : CHOSEN)
}

active proctype timers() {
  bool works_after_expiry;
  atomic { connect() }
end:
  do
  /* The client sends at any time, and a partitioned member still answers. */
  :: d_step { request() }
  :: d_step { request(); choose(L) }

  /* A handshake needs a leader, but no quorum. A request of an earlier connection stays chosen. */
  :: atomic { session > 0 ->
       if
       :: has_quorum || replaced -> has_quorum = true; replaced = false; cut = 0
       :: !has_quorum
       :: CUT_LEADER && !healed && has_quorum && GAP == 0 -> has_quorum = false; replaced = true /* a former leader */
       fi;
       connect();
       if :: !LOCAL_HANDSHAKE -> touch_at_leader() :: else fi;
       if :: !LOCAL_HANDSHAKE -> choose(0) :: true fi }

  /* A forwarded proof does not touch the session at the leader, and does not overtake an answer to a ping. */
  :: d_step { grant == CHOSEN && too_recent == 0 -> request(); grant = SENT }
  :: d_step { grant == SENT && linked && !report && session > 0 -> grant = ACCEPTED }
  :: d_step { grant == ACCEPTED && (has_quorum || SYNC) -> grant = COMMITTED }
  :: d_step { grant == COMMITTED && linked -> grant = GRANTED }

  /* A learner reports its touches only in answer to a ping. Pings may come early, which covers every phase. */
  :: d_step { hops == 2 -> relay_due = HALF_TICK;
       if :: linked -> at_learner = at_learner || at_observer; at_observer = false :: else fi }
  :: d_step { hops > 0 -> ping_due = PING_PERIOD; ping = (ping == OFF -> PING_DELAY : ping) }
  :: d_step { ping != OFF && linked -> ping = OFF; report = report || at_learner; at_learner = false }
  :: d_step { report && linked -> report = false; touch_at_leader() }

  /* Partitions: of a learner from its leader, and of the leader, with or without that learner, from its quorum. */
  :: d_step { CUT_LEARNER && !healed && hops > 0 -> linked = false }
  :: d_step { CUT_LEADER && !healed -> has_quorum = false }
  :: d_step { HEALS && !(linked && has_quorum) && !replaced ->
       linked = true; has_quorum = true; healed = true; cut = 0 }
  /* A new leader may start at once, as after a one-sided reset, and gives the session a whole timeout. */
  :: d_step { !has_quorum -> replaced = true; session = (session > 0 -> T : 0) }

  /* Time passes when nothing is due. */
  :: d_step { !PINGS_DUE && (GAP == 0 || idle < GAP && cut < SYNC_LIMIT) ->
       works_after_expiry = session == 0 && grant == GRANTED && lease > TOLERANCE;
       assert(!works_after_expiry);
       COUNT_DOWN(session); COUNT_DOWN(lease); COUNT_DOWN(too_recent);
       COUNT_DOWN(ping_due); COUNT_DOWN(relay_due); COUNT_DOWN(ping);
       grant = (lease == 0 -> NONE : grant);
       if :: GAP > 0 -> idle++; cut = cut + !has_quorum :: else fi }
  od
}
