# yaml-language-server: $schema=../schema.json
id: SYNC-UNREACHABLE
title: a single broker with memory storage reaches only the level accepted
proves: [X-11]
refuses: [X-11]
codes: [COMMIT_LEVEL_UNREACHABLE]
subject: broker
time: virtual
broker: {settings: {storage: memory}}
steps:
  - peer: p1
  - {do: commit.sync, on: p1, args: {level: stored}, err: COMMIT_LEVEL_UNREACHABLE}
  - {do: commit.sync, on: p1, args: {level: replicated}, err: COMMIT_LEVEL_UNREACHABLE}
  - {do: commit.sync, on: p1, args: {level: accepted}}
