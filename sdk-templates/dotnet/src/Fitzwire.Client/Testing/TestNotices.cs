using Fitzwire.Wire;

namespace Fitzwire.Testing;

// The notices of a broker, by the rules of docs/protocol/notice.md.
internal sealed partial class TestDomains
{
    private void ServeNotices()
    {
        On(Operations.NoticeSubscribe, (call, request) => call.Reply(
            new() { SubscriptionId = Register(call.Session, DomainNumbers.Notice, Routes.Notice, request.Pattern) }));
        On(Operations.NoticeUnsubscribe, (call, request) =>
        {
            _registrations.RemoveAll(other => other.Session == call.Session && other.Id == request.SubscriptionId);
            call.Reply(new());
        });
        _requests.Add(Operations.NoticePublish.Type, (_, _, value) =>
        {
            NoticePublishRequest notice = Operations.NoticePublish.Request.Decode(value);
            foreach (Registration to in Matching(DomainNumbers.Notice, Routes.Notice.ParseRoute(notice.Route)))
            {
                to.Session.Send(Messages.NoticeNotify.Record(
                    new() { SubscriptionId = to.Id, ConcreteRoute = notice.Route, Body = notice.Body }));
            }
        });
    }
}
