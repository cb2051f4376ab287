# promtool test rules deploy/prometheus/alerts_test.yml
rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  - name: a healthy broker is silent, also while a target of another job is down
    interval: 1m
    input_series:
      - {series: 'up{job="brokers", instance="a"}', values: 1x60}
      - {series: 'fitz_ready{job="brokers", instance="a"}', values: 1x60}
      - {series: 'fitz_start_time_seconds{job="brokers", instance="a"}', values: 100x60}
      - {series: 'up{job="node", instance="a"}', values: 0x60}
    promql_expr_test:
      - expr: &firing count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 60m
        exp_samples: []

  - name: a dead broker pages for as long as it is dead
    interval: 1m
    input_series:
      - {series: 'up{job="brokers", instance="a"}', values: 1x10 0x110}
      - {series: 'fitz_ready{job="brokers", instance="a"}', values: 1x10 stale}
    promql_expr_test:
      - expr: *firing
        eval_time: 12m
        exp_samples: []
      - expr: *firing
        eval_time: 14m
        exp_samples:
          - {labels: '{alertname="FitzDown"}', value: 1}
      - expr: *firing
        eval_time: 120m
        exp_samples:
          - {labels: '{alertname="FitzDown"}', value: 1}

  - name: one finding of corruption pages until the broker is restarted
    interval: 1m
    input_series:
      - {series: 'fitz_storage_corruptions_total{job="brokers", instance="a"}', values: 0x5 1x60 0x5}
    promql_expr_test:
      - expr: *firing
        eval_time: 60m
        exp_samples:
          - {labels: '{alertname="FitzStorageCorrupt"}', value: 1}
      - expr: *firing
        eval_time: 70m
        exp_samples: []

  - name: a broker that never started pages if its job is named for Fitz
    interval: 1m
    input_series:
      - {series: 'up{job="fitz", instance="a"}', values: 0x10}
    promql_expr_test:
      - expr: *firing
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="FitzDown"}', value: 1}

  - name: only a family that stays full is reported
    interval: 1m
    input_series:
      - {series: 'fitz_family_storage_full{job="fitz", instance="a", family="1"}', values: 0x7 1x3}
      - {series: 'fitz_family_storage_full{job="fitz", instance="a", family="2"}', values: 1x10}
      - {series: 'up{job="fitz", instance="a"}', values: 1x10}
      - {series: 'fitz_ready{job="fitz", instance="a"}', values: 1x10}
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="FitzFamilyStorageFull"}', value: 1}

  - name: a job without targets pages
    interval: 1m
    input_series:
      - {series: 'up{job="brokers", instance="a"}', values: 1x10 stale}
      - {series: 'fitz_ready{job="brokers", instance="a"}', values: 1x10 stale}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="FitzTargetsGone"}', value: 1}

  - name: a broker that is replaced under another address is silent
    interval: 1m
    input_series:
      - {series: 'up{job="brokers", instance="a"}', values: 1x10 stale}
      - {series: 'fitz_ready{job="brokers", instance="a"}', values: 1x10 stale}
      - {series: 'up{job="brokers", instance="b"}', values: _x11 1x30}
      - {series: 'fitz_ready{job="brokers", instance="b"}', values: _x11 1x30}
    promql_expr_test:
      - expr: *firing
        eval_time: 30m
        exp_samples: []

  - name: a restart after a long outage is reported
    interval: 1m
    input_series:
      - {series: 'up{job="brokers", instance="a"}', values: 1x10 0x14 1x30}
      - {series: 'fitz_ready{job="brokers", instance="a"}', values: 1x10 stale _x14 1x30}
      - {series: 'fitz_start_time_seconds{job="brokers", instance="a"}', values: 100x10 stale _x14 1600x30}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="FitzDown"}', value: 1}
      - expr: *firing
        eval_time: 28m
        exp_samples:
          - {labels: '{alertname="FitzRestarted"}', value: 1}
      - expr: *firing
        eval_time: 45m
        exp_samples: []

  - name: a crash loop pages although scrapes succeed
    interval: 1m
    input_series:
      - {series: 'up{job="brokers", instance="a"}', values: 1x20}
      - {series: 'fitz_start_time_seconds{job="brokers", instance="a"}', values: 0+60x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="FitzRestarted"}', value: 1}
          - {labels: '{alertname="FitzRestartsRepeatedly"}', value: 1}

  - name: a broker that stays unready pages
    interval: 1m
    input_series:
      - {series: 'up{job="brokers", instance="a"}', values: 1x20}
      - {series: 'fitz_ready{job="brokers", instance="a"}', values: 0x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 5m
        exp_samples: []
      - expr: *firing
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="FitzNotReady"}', value: 1}
