# yaml-language-server: $schema=../schema.json
id: METHOD-SUBSCRIPTIONS
title: every generated subscription yields its items, shares its registration, is restored after a gap, and needs its capability
proves: [N-14, N-15]
only_with: subscriptions
transports: [tcp]
auth: [anonymous]
auth_reason: "its link answers in the broker's place, and does not look at tokens"
subject: client
time: virtual
needs: [methods, sub]
budget_ms: 60000 # its steps grow with the specification
steps:
  - each:
      in: $subscriptions
      var: s
      steps:
        - set: {c: "c_$s.domain", first: $s.registrations.0, second: $s.registrations.1, third: $s.registrations.2, item: $s.items.0}
        - {link: $c, announces: $capabilities}
        - connect: $c
        # The link answers, so that the broker need not know the domain.
        - answer: {link: $c, dir: up, message: $s.unsubscribe.message, value: {}, times: 0}
        - {do: $s.name, on: $c, as: s1, args: {selector: $s.invalid}, err: {wire: false, outcome: rejected}}
        - count: {link: $c, dir: up, message: $s.subscribe.message, at: read, is: 0}
        - answer: {link: $c, dir: up, message: $s.subscribe.message, form: refusal, value: {code: $s.refusal.number, message: refused}}
        - do: $s.name
          on: $c
          as: s1
          args: {selector: $s.selector}
          err: {code: $s.refusal.code, class: $s.refusal.class, wire: true, operation: $s.name, text: refused}
        - answer: {link: $c, dir: up, message: $s.subscribe.message, value: $first.reply, times: 0, as: registering}
        - {do: $s.name, on: $c, as: s1, args: {selector: $s.selector}}
        - await: {link: $c, dir: up, message: $s.subscribe.message, at: read, where: $s.subscribe.request, n: 2}
        - each: {in: $s.pushes, var: push, steps: [{inject: $c, dir: down, message: $s.message, value: $push}]}
        - {do: sub.read, of: s1, args: {n: $s.items.count}, ok: {items: $s.items}}
        # A second subscription shares the registration, and has a buffer of its own.
        - mark: sharing
        - {do: $s.name, on: $c, as: s2, args: {selector: $s.selector, buffer: 1, paused: true}}
        - lift: registering
        - {inject: $c, dir: down, message: $s.message, value: $third.push} # of no registration
        - repeat: {times: 3, steps: [{inject: $c, dir: down, message: $s.message, value: $first.push}]}
        - {do: sub.read, of: s1, args: {n: 3}, ok: {items: [$item, $item, $item]}}
        - settle: all
        - {do: sub.read, of: s2, args: {n: 2}, ok: {items: [{gap: {reason: overflow, lost: 2}}, $item]}}
        - {do: sub.close, of: s2}
        - count: {link: $c, dir: up, message: $s.unsubscribe.message, at: read, since: sharing, is: 0}
        # SUB_ENDED counts only for its own domain.
        - mark: ending
        - {inject: $c, dir: down, message: session.sub_ended, value: {domain: 4, subscription_id: $first.id, code: 9101, dropped: 9, reason: slow}}
        - count: {link: $c, dir: up, message: $s.subscribe.message, at: read, since: ending, is: 0}
        - answer: {link: $c, dir: up, message: $s.subscribe.message, value: $second.reply}
        - inject: $c
          dir: down
          message: session.sub_ended
          value: {domain: $s.number, subscription_id: $first.id, code: 9101, dropped: 3, reason: slow}
        - {do: sub.read, of: s1, ok: {items: [{gap: {reason: subscription_ended, lost: 3}}]}}
        - {inject: $c, dir: down, message: $s.message, value: $second.push}
        - {do: sub.read, of: s1, ok: {items: [$item]}}
        # A lost session.
        - answer: {link: $c, dir: up, message: $s.subscribe.message, value: $third.reply}
        - cut: $c
        - event: {of: $c, ev: client.state, where: {state: reconnecting}}
        - settle: all
        - repeat: {times: 4, steps: [{advance: {ms: 500}}]}
        - event: {of: $c, ev: client.state, where: {state: ready, sessions: 2}}
        - settle: all
        - advance: {s: 2}
        - {do: sub.read, of: s1, ok: {items: [{gap: {reason: disconnected, lost: 0}}]}}
        - {inject: $c, dir: down, message: $s.message, value: $third.push}
        - {do: sub.read, of: s1, ok: {items: [$item]}}
        - count: {link: $c, dir: up, message: $s.subscribe.message, at: read, since: ending, where: $s.subscribe.request, is: 2}
        - mark: closing
        - {do: sub.close, of: s1}
        - await: {link: $c, dir: up, message: $s.unsubscribe.message, at: read, since: closing, where: $s.unsubscribe.request}
        - each:
            in: $s.needs
            var: capability
            steps:
              - set: {old: "old_$s.domain"}
              - {link: $old, announces: $capabilities, hides: [$capability]}
              - connect: $old
              - {do: $s.name, on: $old, as: s1, args: {selector: $s.selector}, err: {code: conn.unsupported, wire: false, text: {$re: $capability}}}
              - count: {link: $old, dir: up, message: $s.subscribe.message, at: read, is: 0}
