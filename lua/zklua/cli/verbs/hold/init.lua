return {
  title = "Running commands under locks, elections and queues",
  names = { "lock", "semaphore", "elect", "once", "member", "register", "queue", "task" },
}
