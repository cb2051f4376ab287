"""A script that uses the tasks API and declares no task. No job may make a worker run it."""

from django.tasks import default_task_backend


class Report:
    def run(self) -> None:
        print(default_task_backend)


def main() -> None:
    Report().run()


main()
