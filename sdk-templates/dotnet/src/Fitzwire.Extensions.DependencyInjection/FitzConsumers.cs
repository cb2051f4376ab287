using System.Diagnostics.CodeAnalysis;
using Fitzwire;
using Fitzwire.Typed;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds consumers that run as hosted services, on the client of <see cref="FitzServices.AddFitz"/>.</summary>
/// <remarks>
/// <para>
/// Each job gets a new service scope, which is disposed asynchronously before the job completes. The handler is added
/// as a scoped service unless it is registered already. It is also built once at the start, so that a missing
/// dependency stops the host before any job uses an attempt.
/// </para>
/// <para>
/// A host starts once its consumers have. With <see cref="FitzClientOptions.WaitForBroker"/> it starts at once, and the
/// consumers start when the broker is there. A consumer that fails for good stops the host, whose <c>RunAsync</c> or
/// <c>StopAsync</c> throws the error.
/// </para>
/// <para>
/// When the host stops, running jobs have its shutdown timeout to finish. Then their tokens are cancelled, and they are
/// redelivered without using an attempt.
/// </para>
/// </remarks>
public static class FitzConsumers
{
    private const DynamicallyAccessedMemberTypes Built = DynamicallyAccessedMemberTypes.PublicConstructors;
    private const string Reflects = "The default codec uses reflection. Use the overload that takes a codec.";

    /// <summary>Adds a consumer of the queues that match a selector.</summary>
    public static IServiceCollection AddFitzConsumer<[DynamicallyAccessedMembers(Built)] THandler>(
        this IServiceCollection services, string selector, ConsumeOptions? options = null)
        where THandler : class, IJobHandler =>
        Add<THandler>(services, selector, (client, scopes, starting) =>
            client.Queue.ConsumeAsync(selector, Untyped<THandler>(scopes), options, starting));

    /// <summary>Adds a consumer of JSON jobs.</summary>
    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    public static IServiceCollection AddFitzConsumer<[DynamicallyAccessedMembers(Built)] THandler, TJob>(
        this IServiceCollection services, string selector, ConsumeOptions? options = null)
        where THandler : class, IJobHandler<TJob> =>
        services.AddFitzConsumer<THandler, TJob>(new JsonCodec<TJob>(), selector, options);

    /// <summary>Adds a consumer of jobs that a codec decodes.</summary>
    public static IServiceCollection AddFitzConsumer<[DynamicallyAccessedMembers(Built)] THandler, TJob>(
        this IServiceCollection services, ICodec<TJob> codec, string selector, ConsumeOptions? options = null)
        where THandler : class, IJobHandler<TJob> =>
        Add<THandler>(services, selector, (client, scopes, starting) =>
            new TypedQueue<TJob>(client, selector, codec) { RejectUndecodable = THandler.RejectUndecodable }
                .ConsumeAsync(Decoding<THandler, TJob>(scopes), options, starting));

    /// <summary>Adds a consumer of JSON jobs that have JSON results.</summary>
    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    public static IServiceCollection AddFitzConsumer<[DynamicallyAccessedMembers(Built)] THandler, TJob, TResult>(
        this IServiceCollection services, string selector, ConsumeOptions? options = null)
        where THandler : class, IJobHandler<TJob, TResult> =>
        services.AddFitzConsumer<THandler, TJob, TResult>(
            new JsonCodec<TJob>(), new JsonCodec<TResult>(), selector, options);

    /// <summary>Adds a consumer of jobs that have results, with a codec for each.</summary>
    public static IServiceCollection AddFitzConsumer<[DynamicallyAccessedMembers(Built)] THandler, TJob, TResult>(
        this IServiceCollection services,
        ICodec<TJob> codec,
        ICodec<TResult> resultCodec,
        string selector,
        ConsumeOptions? options = null)
        where THandler : class, IJobHandler<TJob, TResult> =>
        Add<THandler>(services, selector, (client, scopes, starting) =>
            new TypedQueue<TJob, TResult>(client, selector, codec, resultCodec)
            {
                RejectUndecodable = THandler.RejectUndecodable,
            }.ConsumeAsync(
                async (job, message, cancelled) =>
                {
                    TResult result = default!;
                    await InScopeAsync<THandler>(
                        scopes, async handler => result = await handler.HandleAsync(job, message, cancelled));
                    return result;
                },
                options,
                starting));

    /// <summary>Adds a consumer of streams, with the queue of <see cref="StreamClient.ConsumeAsync"/>.</summary>
    public static IServiceCollection AddFitzStreamConsumer<[DynamicallyAccessedMembers(Built)] THandler>(
        this IServiceCollection services, string selector, string queue, StreamConsumeOptions? options = null)
        where THandler : class, IJobHandler =>
        Add<THandler>(services, queue, (client, scopes, starting) =>
            client.Stream.ConsumeAsync(selector, queue, Untyped<THandler>(scopes), options, starting));

    /// <summary>Adds a consumer of streams whose records are JSON.</summary>
    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    public static IServiceCollection AddFitzStreamConsumer<[DynamicallyAccessedMembers(Built)] THandler, TJob>(
        this IServiceCollection services, string selector, string queue, StreamConsumeOptions? options = null)
        where THandler : class, IJobHandler<TJob> =>
        services.AddFitzStreamConsumer<THandler, TJob>(new JsonCodec<TJob>(), selector, queue, options);

    /// <summary>Adds a consumer of streams whose records a codec decodes.</summary>
    public static IServiceCollection AddFitzStreamConsumer<[DynamicallyAccessedMembers(Built)] THandler, TJob>(
        this IServiceCollection services,
        ICodec<TJob> codec,
        string selector,
        string queue,
        StreamConsumeOptions? options = null)
        where THandler : class, IJobHandler<TJob> =>
        Add<THandler>(services, queue, (client, scopes, starting) =>
            new TypedStream<TJob>(client, selector, codec) { RejectUndecodable = THandler.RejectUndecodable }
                .ConsumeAsync(queue, Decoding<THandler, TJob>(scopes), options, starting));

    private static IServiceCollection Add<[DynamicallyAccessedMembers(Built)] THandler>(
        IServiceCollection services,
        string route,
        Func<FitzClient, IServiceScopeFactory, CancellationToken, Task<QueueConsumer>> consume)
        where THandler : class
    {
        services.AddFitz().TryAddScoped<THandler>();
        // AddHostedService would keep only the first consumer, because all have one type.
        return services.AddSingleton<IHostedService>(provider => new HostedConsumer(
            provider,
            route,
            async (client, starting) =>
            {
                IServiceScopeFactory scopes = provider.GetRequiredService<IServiceScopeFactory>();
                await InScopeAsync<THandler>(scopes, _ => Task.CompletedTask).ConfigureAwait(false);
                return await consume(client, scopes, starting).ConfigureAwait(false);
            }));
    }

    private static QueueHandler Untyped<THandler>(IServiceScopeFactory scopes)
        where THandler : class, IJobHandler =>
        (message, cancelled) =>
            HandleInScopeAsync<THandler>(scopes, message, handler => handler.HandleAsync(message, cancelled));

    private static Func<TJob, QueueMessage, CancellationToken, Task> Decoding<THandler, TJob>(
        IServiceScopeFactory scopes)
        where THandler : class, IJobHandler<TJob> =>
        (job, message, cancelled) =>
            HandleInScopeAsync<THandler>(scopes, message, handler => handler.HandleAsync(job, message, cancelled));

    /// <summary>Runs a handler whose task may have a value, which the task of its scope would hide.</summary>
    private static async Task HandleInScopeAsync<THandler>(
        IServiceScopeFactory scopes, QueueMessage message, Func<THandler, Task> handle)
        where THandler : class
    {
        Task handled = Task.CompletedTask;
        await InScopeAsync<THandler>(scopes, handler => handled = handle(handler));
        message.Job?.Returned(message, handled);
    }

    private static async Task InScopeAsync<THandler>(IServiceScopeFactory scopes, Func<THandler, Task> handle)
        where THandler : class
    {
        await using AsyncServiceScope scope = scopes.CreateAsyncScope();
        await handle(scope.ServiceProvider.GetRequiredService<THandler>());
    }
}
