# Recorded signatures that are written differently today, although no program can notice: for example, a compiler
# prints a type in another way. Also the samples whose recorded result was wrong, which the changelog must name.
# An entry cannot excuse a name that is gone.
#
#   - why: the reason that no program breaks
#     surface: go, typescript, python, rust, dotnet or programs
#     name: the second column of the recorded line
#     recorded: its third column
#     current: what stands for it today
- why: the method is inherited with T as Notice, and NoticeEvent is Notice | NoticeGap
  surface: typescript
  name: NoticeSubscription.next
  recorded: "next(): Promise<IteratorResult<NoticeEvent, undefined>>;"
  current: "next(): Promise<IteratorResult<T | NoticeGap, undefined>>;"
- why: the method is inherited with T as Notice, and NoticeEvent is Notice | NoticeGap
  surface: typescript
  name: NoticeSubscription.return
  recorded: "return(): Promise<IteratorResult<NoticeEvent, undefined>>;"
  current: "return(): Promise<IteratorResult<T | NoticeGap, undefined>>;"
- why: the member is inherited with E as LeaseLost
  surface: python
  name: Lease.lost
  recorded: "LeaseLost | None"
  current: "E | None"
- why: the member is inherited with E as LeaseLost
  surface: python
  name: sync.Lease.lost
  recorded: "LeaseLost | None"
  current: "E | None"
- why: the member is inherited with E as LeaseLost
  surface: python
  name: Lease.wait_lost
  recorded: "async (self) -> LeaseLost | None"
  current: "async (self) -> E | None"
- why: the member is inherited with E as LeaseLost
  surface: python
  name: sync.Lease.wait_lost
  recorded: "(self, timeout: 'Seconds | timedelta | None' = Ellipsis) -> LeaseLost | None"
  current: "(self, timeout: 'Seconds | timedelta | None' = Ellipsis) -> E | None"
- why: the method is inherited, and Self is Lease
  surface: python
  name: Lease.__aenter__
  recorded: "async (self) -> Lease"
  current: "async (self) -> Self"
- why: "a correction: a token that contained # was cut there, so its first part was admitted"
  surface: programs
  name: 'admin tokens file "nnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnn admin all 0123456789abcdef#comment"'
  recorded: 'admits ["0123456789abcdef: nnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnn, admin, family 0"]'
  current: "file:1: the token contains characters other than letters, digits and -._~+/="
