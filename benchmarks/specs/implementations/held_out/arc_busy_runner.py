"""Runner replacement in actions-runner-controller.

https://github.com/actions/actions-runner-controller/pull/1125

The controller deletes an outdated pod after the API reports its runner as idle.
A job assigned after that reply is cancelled. The fix unregisters the runner first,
which the service refuses while the runner is busy.
"""

from dataclasses import dataclass, field
from http import HTTPStatus
from typing import TypedDict

from modelcheck import Spec, action, final, invariant, oneof, require

RUNNERS = [f"runner-{index}" for index in range(2)]
JOBS = ["build", "test"]
DESIRED_IMAGE = "v2"


class Pod(TypedDict):
    image: str
    phase: str


@dataclass
class Request:
    method: str
    runner: str


@dataclass
class Response:
    request: Request
    status: int
    body: dict = field(default_factory=dict)

    @property
    def ok(self):
        return 200 <= self.status < 300


class ActionsService:
    def __init__(self, runners, jobs):
        self.runners = dict.fromkeys(runners)
        self.queue = list(jobs)
        self.conclusions = {}

    def handle(self, request):
        if request.runner not in self.runners:
            return Response(request, HTTPStatus.NOT_FOUND)
        handler = getattr(self, "do_" + request.method.lower())
        return Response(request, *handler(request.runner))

    def do_get(self, name):
        return HTTPStatus.OK, {"busy": self.runners[name] is not None}

    def do_delete(self, name):
        if self.runners[name]:
            return HTTPStatus.BAD_REQUEST, {"message": "runner is busy"}
        del self.runners[name]
        return HTTPStatus.NO_CONTENT, {}

    def idle_runners(self):
        return [name for name, job in self.runners.items() if job is None]

    def complete(self, name):
        self.conclusions[self.runners[name]] = "success"
        self.runners[name] = None

    def disconnect(self, name):
        if job := self.runners.pop(name, None):
            self.conclusions[job] = "cancelled"


class Reconciler:
    def __init__(self, unregister_first=False):
        self.unregister_first = unregister_first
        self.work_queue = RUNNERS[:]

    def begin(self):
        return Request("GET", self.work_queue[0])

    def on_response(self, response, delete_pod):
        """Return the next request, or None if this reconciliation is over."""
        name = response.request.runner
        if not response.ok or response.body.get("busy", False):
            self.work_queue.append(self.work_queue.pop(0))
            return None
        if self.unregister_first and response.request.method == "GET":
            return Request("DELETE", name)
        delete_pod(name)
        self.work_queue.remove(name)
        return None


class RunnerRollout(Spec):
    service = ActionsService(RUNNERS, JOBS)
    controller = Reconciler()
    pods: dict[str, Pod] = {name: {"image": "v1", "phase": "Running"} for name in RUNNERS}
    wire: Request | Response | None = None

    @action(by="controller")
    def reconcile(self):
        require(self.wire is None and len(self.controller.work_queue) > 0)
        self.wire = self.controller.begin()

    @action(by="service")
    def respond(self):
        require(isinstance(self.wire, Request))
        self.wire = self.service.handle(self.wire)

    @action(by="controller")
    def resume(self):
        require(isinstance(self.wire, Response))

        def recreate(name):
            self.service.disconnect(name)
            self.pods[name] = Pod(image=DESIRED_IMAGE, phase="Pending")

        self.wire = self.controller.on_response(self.wire, delete_pod=recreate)

    @action
    def start_pod(self, name: str):
        require(name in RUNNERS and self.pods[name]["phase"] == "Pending")
        self.pods[name]["phase"] = "Running"
        self.service.runners[name] = None

    @action(by="service")
    def assign_job(self):
        idle = self.service.idle_runners()
        require(idle and self.service.queue)
        self.service.runners[oneof(idle)] = self.service.queue.pop(0)

    @action
    def finish_job(self, name: str):
        require(name in RUNNERS and self.service.runners.get(name) is not None)
        self.service.complete(name)

    @invariant
    def no_job_cancelled(self):
        return "cancelled" not in self.service.conclusions.values()

    @invariant
    def registered_runners_have_pods(self):
        return all(self.pods[name]["phase"] == "Running" for name in self.service.runners)

    @final
    def rolled_out(self):
        images = {pod["image"] for pod in self.pods.values()}
        return images == {DESIRED_IMAGE} and len(self.service.conclusions) == len(JOBS)


class RunnerRolloutFixed(RunnerRollout):
    controller = Reconciler(unregister_first=True)
