/* The timers of one client connection (src/server/connections/lease.c), in steps of 0.5 s, with default settings.
 * Assumes that clocks run at one rate, that the member is not paused, and that its close reaches the client.
 * lease_spec.lua sets these with -D:
 *   ROLE, T_MIN, T_MAX  the member's role, and the range of session timeouts T
 *   CREATED             the timeout that a new leader knows: T, or less if the session was resumed with a longer one
 *   CLOSE_DELAY         the time until the client notices a close
 *   PING, OUTAGE        if PING > 0, a client that sends this often must stay connected through one such outage
 *   RULES_0_5           release 0.5's timers in place of the lease
 *   FROM_CONFIRMATION, NO_QUORUM  seeded bugs */
#define TICK 4
#define FAILOVER_DELAY 2
#define SYNC_LIMIT (5 * TICK)
#define MIN_MARGIN ((CREATED + 19) / 20) /* a twentieth, rounded up to a step */

#define OFF (-1)
#define MAX(a, b) ((a) > (b) -> (a) : (b))
#define MIN(a, b) ((a) < (b) -> (a) : (b))
#define COUNT_UP(age) age = (age == OFF -> OFF : age + 1)
#define COUNT_DOWN(left) left = MAX(left - 1, 0)

mtype = { LEADER, FOLLOWER, OBSERVER, IDLE, WAITING, RELAYED, ASKED, RECORDED, CONFIRMED };
mtype batch = IDLE;                    /* the progress of the confirmation */
bool linked = true, has_quorum = true; /* the member reaches its leader; that leader reaches a quorum */
bool held, replaced, recovered;        /* the member has no role; a newer leader exists; the one outage is over */
short T, margin;
short session, lease, due;             /* time left: at the newest leader, at the member, until the next batch */
short renewed, covered;                /* time left of T: from the latest request, and from the batch's latest */
short began = OFF, cut = OFF, looking = OFF, closed = OFF, replied = OFF; /* time since each event */

/* The lease must be safe with any delays and any number of faults. A TIMED run has at most one outage, and
 * otherwise a batch starts when due and takes at most one step. */
#define TIMED (PING > 0 || RULES_0_5)
#define PROMPT (cut != OFF || began < 1 && (batch != WAITING || due > 0))
#define HEALTHY (T - renewed < PING && cut < OUTAGE && looking < TICK - 1)
#define MAY_FAIL (!recovered && (PING == 0 || OUTAGE > 0))

#define SERVING (!held && closed == OFF)
#define MUST_CLOSE (closed == OFF && (looking >= TICK || !RULES_0_5 && lease <= MAX(margin, MIN_MARGIN)))
/* In 0.5, a leader resigns after three missed pings, and a learner leaves a silent leader after syncLimit. */
#define MUST_HOLD (RULES_0_5 && SERVING && cut >= (linked -> FAILOVER_DELAY + TICK : SYNC_LIMIT))
/* Any reply restarts the client's read timeout. Only 0.5 may rely on that timeout. */
#define CONNECTED (closed < CLOSE_DELAY && replied < 2 * T / 3)

inline await(age) { if :: batch == IDLE -> batch = WAITING; margin = (lease + age) / 3 :: else fi }
inline renew() { renewed = T; await(0) }
inline reply() { replied = (RULES_0_5 && SERVING -> 0 : replied) }
inline forget_batch() { began = OFF; covered = 0 }
inline start(age) { age = (TIMED && age == OFF -> 0 : age) }

active proctype timers() {
  bool expired_while_connected, healthy_client_closed;
  atomic { select(T : T_MIN .. T_MAX); session = T; lease = CREATED; renew(); reply() }
end:
  do
  :: d_step { closed == OFF -> renew(); reply() } /* the client sends at any time */

  /* A ping of any client starts a batch early. An observer's may pass through a follower. */
  :: d_step { batch == WAITING && !held -> batch = (ROLE == OBSERVER -> RELAYED : ASKED); covered = renewed; began = 0 }
  :: d_step { batch == RELAYED && linked -> batch = ASKED }
  :: d_step { batch == ASKED && linked -> batch = RECORDED; session = (replaced -> session : MAX(session, covered)) }
  :: d_step { batch == RECORDED && (has_quorum || NO_QUORUM) -> batch = CONFIRMED }
  :: d_step { batch == CONFIRMED && linked -> batch = IDLE; margin = 0;
       lease = (FROM_CONFIRMATION -> CREATED : MIN(covered, CREATED - began));
       due = (TIMED -> MAX(CREATED / 10, 1) - began : 0);
       if :: lease < renewed -> await(began) :: else fi;
       forget_batch() }

  /* Partitions: of a learner from its leader, and of the leader, with or without that learner, from its quorum. */
  :: d_step { MAY_FAIL && ROLE != LEADER -> linked = false; start(cut) }
  :: d_step { MAY_FAIL -> has_quorum = false; start(cut) }
  /* Each side notices a closed link at once, and a silent one at any later time. A new leader restarts the timeout. */
  :: d_step { !has_quorum -> replaced = true; session = CREATED }
  :: d_step { SERVING && !(linked && has_quorum) -> held = true; start(looking);
       await(0); batch = WAITING; forget_batch() }
  :: d_step { held && closed == OFF && (has_quorum || replaced) -> held = false; renew(); /* the member rejoins */
       linked = true; has_quorum = true; replaced = false; recovered = TIMED; cut = OFF; looking = OFF }

  :: d_step { MUST_CLOSE -> closed = 0; batch = IDLE; forget_batch(); lease = 0; margin = 0; renewed = 0;
       healthy_client_closed = PING > 0; assert(!healthy_client_closed) }

  /* Time passes when nothing is due. Only a leader with a quorum can expire the session. */
  :: d_step { CONNECTED && !MUST_CLOSE && !MUST_HOLD && (!TIMED || PROMPT) && (PING == 0 || HEALTHY) ->
       COUNT_DOWN(session); COUNT_DOWN(lease); COUNT_DOWN(due); COUNT_DOWN(renewed); COUNT_DOWN(covered);
       COUNT_UP(began); COUNT_UP(cut); COUNT_UP(looking); COUNT_UP(closed); COUNT_UP(replied);
       expired_while_connected = session == 0 && (has_quorum || replaced) && CONNECTED;
       assert(!expired_while_connected) }
  od
}
